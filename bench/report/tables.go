package main

import "github.com/moldau/moldau/bench/compare"

const (
	production = "production"
	oneNode    = "defaults-1"

	overviewPage  = "docs/benchmarks.md"
	producersPage = "docs/benchmarks/producers.md"
	consumersPage = "docs/benchmarks/consumers.md"
)

// traffic returns the rows of the loads that run with several drivers.
func traffic() []row {
	return []row{
		{"lz4", oneNode, "lz4"}, {"snappy", oneNode, "snappy"}, {"gzip", oneNode, "gzip"}, {"zstd", oneNode, "zstd"},
		{"16 KiB batches", oneNode, "1k-16k"}, {"1 MiB batches", oneNode, "1k-large"},
		{"50 producers", oneNode, "50-producers"},
	}
}

// versus returns the columns that compare CPU time and throughput with a peer.
func versus(peer compare.System) []column {
	return []column{
		{"CPU, s/GB", ".franz", compare.CPU, peer},
		{"MB/s with franz-go", ".franz", compare.Throughput, peer},
		{"MB/s with replay", ".replay", compare.Throughput, peer},
	}
}

// kafka returns a column that compares a metric with Kafka's.
func kafka(title, driver, metric string) column { return column{title, driver, metric, compare.Kafka} }

// headline returns the table that the chart also shows.
func headline() table {
	rows := []row{
		{"Fleet", production, "fleet"}, {"OpenMessaging", production, "openmessaging"},
		{"Sparse", production, "sparse"}, {"Java clients", production, "java"},
		{"Bulk", production, "bulk"}, {"Capacity", production, "capacity"},
	}
	return table{overviewPage, "headline", rows, []column{
		kafka("CPU time", "", compare.CPU), kafka("Throughput", "", compare.Throughput),
		kafka("p99, ms", "", compare.EndToEndP99), kafka("RSS, MB", "", compare.RSS),
	}}
}

func tables() []table {
	cpu, disk := kafka("CPU, s/GB", "", compare.CPU), kafka("Disk bytes per log byte", "", compare.DiskBytes)
	mbs, rss := kafka("MB/s", "", compare.Throughput), kafka("RSS, MB", "", compare.RSS)
	return []table{
		headline(),
		{overviewPage, "partitions", []row{
			{"100 partitions", production, "spread-100"}, {"10,000 partitions", production, "spread-10k"},
		}, []column{kafka("CPU, µs/record", "", compare.CPU), kafka("p99, ms", "", compare.EndToEndP99), rss}},
		{producersPage, "defaults", traffic(), versus(compare.Kafka)},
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
		}, []column{
			kafka("p50, ms", "", compare.EndToEndP50), kafka("p99, ms", "", compare.EndToEndP99), kafka("p99.9, ms", "", compare.EndToEndP999),
			{"p99 against `flush.messages=1`, ms", "", compare.EndToEndP99, compare.KafkaFlush},
		}},
	}
}
