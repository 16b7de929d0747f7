package main

import (
	"slices"

	"github.com/moldau/moldau/bench/compare"
)

const (
	oneNode    = "defaults-1"
	threeNodes = "defaults-3"
	// pacedLoad has only one driver, and its CPU time is per record.
	pacedLoad = "rate-1k"

	producersPage = "docs/benchmarks/producers.md"
	consumersPage = "docs/benchmarks/consumers.md"
)

// traffic returns the rows of the loads that run with several drivers.
func traffic() (rows []row) {
	loads := [][2]string{
		{"lz4", "lz4"}, {"snappy", "snappy"}, {"gzip", "gzip"}, {"zstd", "zstd"},
		{"1k-16k", "16 KiB batches"}, {"1k-large", "1 MiB batches"}, {"50-producers", "50 producers"},
	}
	for _, nodes := range [][2]string{{threeNodes, "Three nodes, "}, {oneNode, "One node, "}} {
		for _, l := range loads {
			rows = append(rows, row{nodes[1] + l[1], nodes[0], l[0]})
		}
	}
	return rows
}

// versus returns the columns that compare CPU time and throughput with a peer.
func versus(peer compare.System) []column {
	return []column{
		{"CPU, s/GB", ".franz", compare.CPU, peer},
		{"MB/s with franz-go", ".franz", compare.Throughput, peer},
		{"MB/s with replay", ".replay", compare.Throughput, peer},
	}
}

// headline returns the table that the chart also shows. It begins with three nodes, as production does.
func headline() table {
	rows := traffic()
	rows = slices.Insert(rows, len(rows)/2, row{"Three nodes, 1,000 records/s", threeNodes, pacedLoad})
	return table{"docs/benchmarks.md", "headline", rows, append(versus(compare.Kafka),
		column{"p50, ms", "", compare.EndToEndP50, compare.Kafka}, column{"p99, ms", "", compare.EndToEndP99, compare.Kafka})}
}

func tables() []table {
	kafka := func(title, driver, metric string) column { return column{title, driver, metric, compare.Kafka} }
	cpu, disk := kafka("CPU, s/GB", "", compare.CPU), kafka("Disk bytes per log byte", "", compare.DiskBytes)
	mbs, rss := kafka("MB/s", "", compare.Throughput), kafka("RSS, MB", "", compare.RSS)
	return []table{
		headline(),
		{producersPage, "durable", traffic(), versus(compare.KafkaFlush)},
		{producersPage, "resources", traffic(), []column{
			kafka("Machine CPU, s/GB", ".franz", compare.MachineCPU), kafka(disk.title, ".franz", compare.DiskBytes), kafka(rss.title, ".franz", compare.RSS),
		}},
		{producersPage, "small-records", []row{{"16 KiB batches", oneNode, "100b-16k"}, {"1 MiB batches", oneNode, "100b-large"}}, []column{
			kafka("Million records/s", "", compare.Millions), cpu,
		}},
		{producersPage, "slow-partitions", []row{{"10,000 partitions", oneNode, "10k-partitions"}}, []column{cpu, disk, rss}},
		{producersPage, "limited", []row{{"lz4, 16 producers", "limited", "lz4-16-producers"}}, []column{
			kafka("Share of the bandwidth", "", compare.Share), mbs, disk,
		}},
		{consumersPage, "consumers", []row{{"`consume`", oneNode, "consume"}, {"`tailing`", oneNode, "tailing"}, {"`lagging`", oneNode, "lagging"}}, []column{cpu, mbs}},
		{consumersPage, "latency", []row{
			{"One node, 1,000 records/s", oneNode, "rate-1k"}, {"One node, 10,000 records/s", oneNode, "rate-10k"},
			{"Three nodes, 10,000 records/s", threeNodes, "rate-10k"},
		}, []column{
			kafka("p50, ms", "", compare.EndToEndP50), kafka("p99, ms", "", compare.EndToEndP99), kafka("p99.9, ms", "", compare.EndToEndP999),
			{"p99 against `flush.messages=1`, ms", "", compare.EndToEndP99, compare.KafkaFlush},
		}},
	}
}
