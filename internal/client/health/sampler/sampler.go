// Package sampler selects the metrics that nodes and services report to the health checks. It keeps
// reports small: a healthy process has almost no samples.
package sampler

import (
	"encoding/json"
	"fmt"
	"math"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// The values above which consumer lag and open transactions are reported.
const (
	LagSeconds         = 60
	TransactionSeconds = 300
)

// thresholds has the value that each metric must exceed.
var thresholds = map[string]float64{
	"kafka_cluster_partition_underminisr":                      0,
	"kafka_log_logcleanermanager_uncleanable_partitions_count": 0,

	"moldau_backup_age_seconds":                   300,
	"moldau_certificate_not_after_seconds":        0,
	"moldau_corruption_found_total":               0,
	"moldau_corruption_missing_offsets":           0,
	"moldau_corruption_replicas":                  0,
	"moldau_credential_failing":                   0,
	"moldau_credential_remaining_seconds":         -1,
	"moldau_disk_full":                            0,
	"moldau_disk_sync_running_ms":                 5000,
	"moldau_encryption_incomplete":                0,
	"moldau_encryption_key_errors_total":          0,
	"moldau_encryption_key_unavailable":           0,
	"moldau_group_behind_seconds":                 LagSeconds,
	"moldau_move_remaining_bytes":                 0,
	"moldau_partition_oldest_transaction_seconds": TransactionSeconds,
	"moldau_replication_store_deletions_failing":  0,
	"moldau_replication_store_fallback_seconds":   60,
	"moldau_replication_store_small_batch_rate":   10,
	"moldau_schema_lookups_failing":               0,
	"moldau_schema_violations_total":              0,
	"moldau_share_dead_letters_total":             0,
	"moldau_share_order_blocking_offset":          -1,
	"moldau_share_order_stalled_seconds":          60,
	"moldau_share_records":                        0,
	"moldau_store_up":                             -1,
	"moldau_tier_damaged_reads_total":             0,
	"moldau_tier_set_aside_objects":               0,
	"moldau_tier_unconfirmed_removals_total":      0,
	"moldau_tier_upload_lag_seconds":              600,
	"moldau_wait_seconds":                         1,

	"moldau_balancer_finding":            0,
	"moldau_balancer_finding_blocked":    0,
	"moldau_balancer_last_task_failed":   0,
	"moldau_balancer_sample_age_seconds": 600,

	"moldau_connect_connector_status":       0,
	"moldau_connect_dead_letters_total":     0,
	"moldau_connect_retained_wal_bytes":     10 << 30,
	"moldau_connect_sink_lag_records":       100_000,
	"moldau_connect_skipped_records_total":  0,
	"moldau_connect_source_lag_seconds":     600,
	"moldau_connect_table_catalog":          0,
	"moldau_connect_table_manager_failures": 4,
	"moldau_connect_table_near_retention":   0,
	"moldau_connect_task_problems":          0,
	"moldau_connect_task_retrying":          0,
	"moldau_connect_task_stalled":           0,
	"moldau_connect_task_status":            0,

	"moldau_sql_degraded":                      0,
	"moldau_sql_query_failed":                  0,
	"moldau_sql_query_failures_total":          0,
	"moldau_sql_query_lag_records":             100_000,
	"moldau_sql_query_late_records_total":      0,
	"moldau_sql_query_nonstandard":             0,
	"moldau_sql_query_owner_denied":            0,
	"moldau_sql_query_processing_errors_total": 0,
	"moldau_sql_query_unowned":                 0,
}

// Watches reports whether a metric is sampled.
func Watches(metric string) bool {
	_, ok := thresholds[metric]
	return ok
}

// Sampler remembers when each series last changed. The zero value is ready for use. It is not safe for
// concurrent use.
type Sampler struct {
	since map[string]clock.Mono // by name, labels and value
}

// Sample returns the series that exceed their thresholds. It includes at most bytesMax of JSON.
func (s *Sampler) Sample(from prometheus.Gatherer, now clock.Mono, bytesMax int) (m healthapi.Metrics) {
	families, err := from.Gather()
	if err != nil {
		m.Incomplete = err.Error()
	}
	before := s.since
	s.since = map[string]clock.Mono{}
	for _, family := range families {
		threshold, watched := thresholds[family.GetName()]
		for _, series := range family.GetMetric() {
			value := series.GetGauge().GetValue() + series.GetCounter().GetValue()
			if !watched || math.IsNaN(value) || value <= threshold {
				continue
			}
			sample := healthapi.Sample{Name: family.GetName(), Labels: map[string]string{}, Value: min(value, math.MaxFloat64)}
			for _, label := range series.GetLabel() {
				sample.Labels[label.GetName()] = label.GetValue()
			}
			if status := sample.Labels["status"]; status != "" && status != "failed" && status != "restarting" {
				continue
			}
			key, _ := json.Marshal(sample) // strings and a finite number
			bytesMax -= len(key)
			if bytesMax < 0 {
				m.Incomplete = fmt.Sprintf("more than %d series indicate problems", len(m.Samples))
				return m
			}
			since, known := before[string(key)]
			if !known {
				since = now
			}
			s.since[string(key)] = since
			sample.UnchangedMs = now.Sub(since).Milliseconds()
			m.Samples = append(m.Samples, sample)
		}
	}
	return m
}
