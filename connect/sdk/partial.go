package sdk

// PartialHeader marks an update that has null for its unchanged fields. The worker rejects such a record for a sink
// that upserts, unless its Copy has AppliesPartial.
const PartialHeader = "__moldau.partial"
