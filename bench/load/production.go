package load

import "time"

// CapacityP99 is the end-to-end p99 below which a rate is within a cluster's capacity.
const CapacityP99 = 100 * time.Millisecond

// productionSeconds is the duration of a production load with a rate.
const productionSeconds = 12

// ProductionScenarios returns the loads for three nodes with TLS. Two consumers read the whole topic of each.
func ProductionScenarios() []Scenario {
	rated := func(name string, producers, partitions, perSecond int, linger time.Duration, cpuMax float64) Scenario {
		return Scenario{
			Name: name, Kind: Paced, RecordBytes: 1 << 10, BatchBytes: 16 << 10, Consumers: 2,
			Producers: producers, Partitions: partitions, Linger: linger,
			PerSecond: perSecond, Records: int64(productionSeconds * perSecond), CPUMax: cpuMax, P99Max: 1,
		}
	}
	bulk := compressed("lz4", 1_200_000, 0.55)
	bulk.Name, bulk.Kind, bulk.Driver = "bulk", Produce, Franz
	bulk.Consumers = 2
	bulk.DiskMax = 0
	capacity := rated("capacity", 4, 100, 10_000, time.Millisecond, 0)
	capacity.Kind = Capacity
	capacity.MBMin = 4
	java := rated("java", 8, 370, 4000, 5*time.Millisecond, 0.5)
	java.Kind, java.Driver = Produce, Java
	java.Records *= 2 // its clients start during the measurement
	idle := rated("idle-10k", 1, 10_000, 1, 0, 0)
	idle.Consumers = 20
	scaling := []Scenario{rated("spread-100", 1, 100, 300, 0, 0), rated("spread-10k", 1, 10_000, 300, 0, 0), idle}
	for i := range scaling {
		scaling[i].MoldauOnly = true // Kafka takes minutes to create and delete the topics
		scaling[i].P99Max = 0
	}
	return append([]Scenario{
		rated("fleet", 30, 600, 3000, 5*time.Millisecond, 0.35),
		rated("openmessaging", 4, 100, 10_000, time.Millisecond, 0.55),
		rated("sparse", 1, 2000, 300, 0, 0.25),
		capacity, bulk, java,
	}, scaling...)
}
