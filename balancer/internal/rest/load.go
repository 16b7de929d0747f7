package rest

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/balance"
)

// Cruise Control reports sizes in MB and rates in KB per second, both in powers of two.
const kb, mb = 1 << 10, 1 << 20

// stats is the load of a broker or a host. The Kafka protocol reports neither CPU use nor network
// capacity, so those fields are zero.
type stats struct {
	Host, Rack                                              string
	DiskMB, DiskPct, DiskCapacityMB                         float64
	LeaderNwInRate, FollowerNwInRate, NwOutRate, PnwOutRate float64
	Replicas, Leaders                                       int
	CpuPct, NetworkInCapacity, NetworkOutCapacity, NumCore  float64
}

func (s *stats) add(l balance.Load) {
	s.Host, s.Rack = l.Host, cmp.Or(l.Rack, l.Host)
	s.DiskMB += float64(l.Bytes) / mb
	s.DiskCapacityMB += float64(l.CapacityBytes) / mb
	s.DiskPct = percent(s.DiskMB, s.DiskCapacityMB)
	s.LeaderNwInRate += l.LeaderBytesIn / kb
	s.FollowerNwInRate += max(l.BytesIn-l.LeaderBytesIn, 0) / kb
	s.NwOutRate += l.BytesOut / kb
	s.PnwOutRate += l.PotentialBytesOut / kb
	s.Replicas, s.Leaders = s.Replicas+l.Replicas, s.Leaders+l.Leaders
}

func percent(part, whole float64) float64 {
	if whole <= 0 {
		return 0
	}
	return 100 * part / whole
}

type brokerStats struct {
	stats
	Broker      int32
	BrokerState string
	DiskState   map[string]diskStats `json:",omitempty"`
}

type diskStats struct {
	DiskMB, DiskPct                any // a number, or "DEAD"
	NumLeaderReplicas, NumReplicas int
}

type loadResponse struct {
	Version int           `json:"version"`
	Hosts   []stats       `json:"hosts"`
	Brokers []brokerStats `json:"brokers"`
}

// newLoad converts loads. The brokers in added have the state NEW.
func newLoad(loads []balance.Load, added []int32) *loadResponse {
	r := &loadResponse{jsonVersion, []stats{}, []brokerStats{}}
	for _, l := range loads {
		b := brokerStats{Broker: l.ID, BrokerState: "ALIVE"}
		switch b.add(l); {
		case l.Offline || l.Drain:
			b.BrokerState = "DEAD"
		case l.Demoted:
			b.BrokerState = "DEMOTED"
		case slices.Contains(added, l.ID):
			b.BrokerState = "NEW"
		}
		r.Brokers = append(r.Brokers, b)
		i := slices.IndexFunc(r.Hosts, func(s stats) bool { return s.Host == l.Host })
		if i < 0 {
			i, r.Hosts = len(r.Hosts), append(r.Hosts, stats{})
		}
		r.Hosts[i].add(l)
	}
	return r
}

func (r *loadResponse) text(w io.Writer) {
	fmt.Fprintln(w, "HOST\tBROKER\tRACK\tSTATE\tDISK_CAP(MB)\tDISK(MB)/_(%)_\tLEADER_NW_IN(KB/s)\tFOLLOWER_NW_IN(KB/s)\tNW_OUT(KB/s)\tPNW_OUT(KB/s)\tLEADERS/REPLICAS")
	for _, b := range r.Brokers {
		fmt.Fprintf(w, "%s\t%d\t%s\t%s\t%.3f\t%.3f/%05.2f\t%.3f\t%.3f\t%.3f\t%.3f\t%d/%d\n", b.Host, b.Broker, b.Rack, b.BrokerState,
			b.DiskCapacityMB, b.DiskMB, b.DiskPct, b.LeaderNwInRate, b.FollowerNwInRate, b.NwOutRate, b.PnwOutRate, b.Leaders, b.Replicas)
	}
}

func (s *server) load(r *request) (response, error) {
	disks := r.flag("populate_disk_info", false)
	if r.err != nil {
		return nil, r.err
	}
	snapshot, err := s.engine.Sample(r.ctx)
	if err != nil {
		return nil, err
	}
	c := snapshot.Cluster
	result := newLoad(c.Loads(), nil)
	for _, dir := range c.Dirs {
		b := &result.Brokers[slices.IndexFunc(c.Brokers, func(b balance.Broker) bool { return b.ID == dir.Broker })]
		if dir.Offline {
			b.BrokerState = "BAD_DISKS"
		}
		if disks && b.DiskState == nil {
			b.DiskState = map[string]diskStats{}
		}
		if disks {
			b.DiskState[dir.Path] = newDiskStats(c, dir)
		}
	}
	return result, nil
}

func newDiskStats(c balance.Cluster, dir balance.Dir) diskStats {
	if dir.Offline {
		return diskStats{DiskMB: "DEAD", DiskPct: "DEAD"}
	}
	d, bytes := diskStats{NumReplicas: len(dir.Partitions)}, 0.0
	for _, i := range dir.Partitions {
		if bytes += float64(c.Partitions[i].Bytes); c.Partitions[i].Leader == dir.Broker {
			d.NumLeaderReplicas++
		}
	}
	d.DiskMB, d.DiskPct = bytes/mb, percent(bytes, float64(dir.CapacityBytes))
	return d
}

// partitionRecord is the load of a partition. The OpenAPI description demands whole numbers, so the
// values are rounded up.
type partitionRecord struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Leader    int32   `json:"leader"`
	Followers []int32 `json:"followers"`
	CPU       int64   `json:"cpu"`
	In        int64   `json:"networkInbound"`
	Out       int64   `json:"networkOutbound"`
	Disk      int64   `json:"disk"`
	Messages  int64   `json:"msg_in"`
}

type partitionLoadResponse struct {
	Version int               `json:"version"`
	Records []partitionRecord `json:"records"`
}

func (r partitionLoadResponse) text(w io.Writer) {
	fmt.Fprintln(w, "PARTITION\tLEADER\tFOLLOWERS\tDISK (MB)\tNW_IN (KB/s)\tNW_OUT (KB/s)\tMSG_IN (#/s)")
	for _, p := range r.Records {
		fmt.Fprintf(w, "%s-%d\t%d\t[%s]\t%d\t%d\t%d\t%d\n", p.Topic, p.Partition, p.Leader, admin.JoinIDs(p.Followers), p.Disk, p.In, p.Out, p.Messages)
	}
}

// partitionRange parses "3" or "0-9".
func (p *params) partitionRange(name string) (first, last int64) {
	if p.text(name) == "" {
		return 0, math.MaxInt32
	}
	from, to, isRange := strings.Cut(p.text(name), "-")
	if !isRange {
		to = from
	}
	first, fromErr := strconv.ParseInt(from, 10, 32)
	last, toErr := strconv.ParseInt(to, 10, 32)
	if fromErr != nil || toErr != nil {
		p.fail("invalid value %q for %s: must be a partition or a range such as 0-9", p.text(name), name)
	}
	return first, last
}

// sortKey returns the load of a partition by which partition_load sorts. Traffic stands in for CPU.
func sortKey(resource string, p *balance.Partition) float64 {
	switch strings.ToLower(resource) {
	case "cpu":
		return p.BytesIn + p.BytesOut
	case "nw_in", "networkinbound":
		return p.BytesIn
	case "nw_out", "networkoutbound":
		return p.BytesOut
	}
	return float64(p.Bytes)
}

func (s *server) partitionLoad(r *request) (response, error) {
	topic, brokers, entries := r.pattern("topic"), r.brokers("brokerid"), r.number("entries", math.MaxInt32)
	first, last := r.partitionRange("partition")
	if r.oneOf("resource", "disk", "cpu", "nw_in", "nw_out", "networkInbound", "networkOutbound"); r.err != nil {
		return nil, r.err
	}
	snapshot, err := s.engine.Sample(r.ctx)
	if err != nil {
		return nil, err
	}
	hidden, err := s.hiddenTopics(r.ctx) // the parameter topic must not probe their names
	if err != nil {
		return nil, err
	}
	var selected []*balance.Partition
	for i, p := range snapshot.Cluster.Partitions {
		if hidden[p.Topic] {
			continue
		}
		held := brokers == nil || slices.ContainsFunc(p.Replicas, func(id int32) bool { return slices.Contains(brokers, id) })
		if held && (topic == nil || topic.MatchString(p.Topic)) && int64(p.Partition) >= first && int64(p.Partition) <= last {
			selected = append(selected, &snapshot.Cluster.Partitions[i])
		}
	}
	resource := r.text("resource")
	slices.SortStableFunc(selected, func(a, b *balance.Partition) int { return cmp.Compare(sortKey(resource, b), sortKey(resource, a)) })
	result := partitionLoadResponse{jsonVersion, []partitionRecord{}}
	up := func(v float64) int64 { return int64(math.Ceil(v)) }
	for _, p := range selected[:min(int64(len(selected)), entries)] {
		result.Records = append(result.Records, partitionRecord{
			Topic: p.Topic, Partition: p.Partition, Leader: p.Leader, Followers: slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return id == p.Leader }),
			In: up(p.BytesIn / kb), Out: up(p.BytesOut / kb), Disk: up(float64(p.Bytes) / mb), Messages: up(p.RecordsIn),
		})
	}
	return result, nil
}
