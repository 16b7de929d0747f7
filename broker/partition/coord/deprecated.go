package coord

// PartitionFor returns the partition, out of n, in which clusters created by version 0.1.0
// store the offsets of the group key. n must be positive.
//
// Deprecated: Newer clusters assign groups to partitions as Kafka does. Use [PartitionOf], which is
// correct for both.
func PartitionFor(key string, n int32) int32 { return firstPartitionFor(key, n) }
