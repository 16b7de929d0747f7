package topic

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/cmd/internal/cli/moving"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/balance"
	"github.com/moldau/moldau/internal/client/balance/moves"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/codec/textfile"
)

// checkExists returns an error if an argument names an unknown topic or partition.
func (r *reassignment) checkExists(ctx context.Context, client *admin.Client) error {
	_, partitions, err := client.Placement(ctx)
	if err != nil {
		return err
	}
	for _, t := range r.partitions.Sorted() {
		if _, ok := partitions[moves.Key{Topic: t.Topic}]; !ok {
			return fmt.Errorf("topic %s does not exist", t.Topic)
		}
		for _, n := range t.Partitions {
			if _, ok := partitions[moves.Key{Topic: t.Topic, Partition: n}]; !ok && n != admin.AllPartitions {
				return fmt.Errorf("topic %s has no partition %d", t.Topic, n)
			}
		}
	}
	return nil
}

// plan returns the moves that the flags ask for.
func (r *reassignment) plan(ctx context.Context, a *clikit.App, client *admin.Client) (plan []moves.Move, err error) {
	sample, err := moving.Read(ctx, client)
	if err != nil {
		return nil, err
	}
	cluster := sample.Cluster
	selected := slices.DeleteFunc(slices.Clone(cluster.Partitions), func(p balance.Partition) bool {
		return !r.selects(moves.Key{Topic: p.Topic, Partition: p.Partition})
	})
	switch {
	case r.file != "":
		plan, err = readPlan(r.file, a.In)
	case r.resize:
		plan, err = balance.ResizePlan(cluster, r.selects, r.factor, r.toBrokers)
	default:
		plan, err = r.explicitPlan(selected)
	}
	if err == nil {
		plan, err = complete(plan, cluster)
	}
	if err == nil {
		_, err = moves.NewScheduler(plan, r.Limits) // a dry run must find an invalid plan too
	}
	if err != nil {
		return nil, err
	}
	warnMinISR(ctx, a, client, plan)
	return plan, checkDirs(ctx, client, plan)
}

// explicitPlan returns the moves for --replicas and --log-dir. A log directory
// applies to the partitions that have a replica on its broker.
func (r *reassignment) explicitPlan(selected []balance.Partition) (plan []moves.Move, err error) {
	dirs, used := map[int32]string{}, map[int32]bool{}
	for _, value := range r.logDirs {
		broker, dir, _ := strings.Cut(value, ":")
		id, err := moving.ParseID(broker)
		if err != nil || dir == "" {
			return nil, clikit.Usagef("invalid value %q for --log-dir: must be BROKER:PATH", value)
		}
		dirs[id] = path.Clean(dir)
	}
	for _, p := range selected {
		m, replicas := moves.Move{Topic: p.Topic, Partition: p.Partition, To: r.replicas, Dirs: map[int32]string{}}, p.Replicas
		if m.To != nil {
			replicas = m.To
		}
		for _, id := range replicas {
			if dirs[id] != "" {
				m.Dirs[id], used[id] = dirs[id], true
			}
		}
		if m.To != nil || len(m.Dirs) > 0 {
			plan = append(plan, m)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(dirs)) {
		if !used[id] {
			return nil, fmt.Errorf("broker %d has no replica of these partitions", id)
		}
	}
	return plan, nil
}

// readPlan reads a file in the format of kafka-reassign-partitions.sh. The name "-" stands for stdin.
func readPlan(name string, stdin io.Reader) (plan []moves.Move, err error) {
	var raw []byte
	if name == "-" {
		name = "the standard input"
		raw, err = io.ReadAll(stdin)
	} else {
		raw, err = os.ReadFile(name)
	}
	if err != nil {
		return nil, err
	}
	text, err := textfile.Decode(raw)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if strings.Contains(text, "Current partition replica assignment") || strings.Contains(text, "Proposed partition reassignment") {
		return nil, fmt.Errorf("%s has the headings of kafka-reassign-partitions.sh: keep only the JSON of the assignment that you want", name)
	}
	var file struct {
		Version    any
		Partitions []struct {
			Topic     string
			Partition *int32
			Replicas  []int32
			LogDirs   []string `json:"log_dirs"`
		}
	}
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields() // a misspelled log_dirs must not be ignored
	if err := decoder.Decode(&file); err != nil {
		return nil, fmt.Errorf("%s is not a valid plan: %w", name, err)
	}
	if strings.TrimSpace(text[decoder.InputOffset():]) != "" {
		return nil, fmt.Errorf("%s is not a valid plan: more text follows the first JSON object", name)
	}
	for i, p := range file.Partitions {
		if p.Partition == nil || len(p.Replicas) == 0 || p.LogDirs != nil && len(p.LogDirs) != len(p.Replicas) {
			return nil, fmt.Errorf("%s: entry %d must have a topic, a partition and replicas, and as many log_dirs as replicas if it has any", name, i+1)
		}
		m := moves.Move{Topic: p.Topic, Partition: *p.Partition, To: p.Replicas, Dirs: map[int32]string{}}
		for k, dir := range p.LogDirs {
			if dir != "any" {
				m.Dirs[p.Replicas[k]] = path.Clean(dir)
			}
		}
		plan = append(plan, m)
	}
	if len(plan) == 0 {
		return nil, fmt.Errorf("%s lists no partitions", name)
	}
	return plan, nil
}

// complete adds the current replicas and sizes to a plan. It rejects a plan that
// needs an unknown partition or a broker that cannot receive replicas.
func complete(plan []moves.Move, cluster balance.Cluster) ([]moves.Move, error) {
	current := map[moves.Key]balance.Partition{}
	for _, p := range cluster.Partitions {
		current[moves.Key{Topic: p.Topic, Partition: p.Partition}] = p
	}
	for i := range plan {
		m := &plan[i]
		p, ok := current[m.Key()]
		if !ok {
			return nil, fmt.Errorf("partition %s does not exist", m.Key())
		}
		if m.Bytes = p.Bytes; m.To != nil {
			m.From = p.Replicas
		}
		for _, id := range m.To {
			switch k := slices.IndexFunc(cluster.Brokers, func(b balance.Broker) bool { return b.ID == id }); {
			case slices.Contains(p.Replicas, id):
			case k < 0:
				return nil, fmt.Errorf("cannot move %s to broker %d: there is no such broker", m.Key(), id)
			case cluster.Brokers[k].Offline:
				return nil, fmt.Errorf("cannot move %s to broker %d: it is not in service", m.Key(), id)
			case cluster.Brokers[k].Cordoned:
				return nil, fmt.Errorf("cannot move %s to broker %d: it is cordoned; run \"moldau broker drain %d --undo\" first", m.Key(), id, id)
			}
		}
	}
	return plan, nil
}

// checkDirs returns an error if a plan names a log directory that does not exist.
func checkDirs(ctx context.Context, client *admin.Client, plan []moves.Move) error {
	paths := map[int32][]string{}
	for _, m := range plan {
		for _, id := range slices.Sorted(maps.Keys(m.Dirs)) {
			if paths[id] == nil {
				dirs, err := client.DescribeLogDirs(ctx, id, []moves.Key{m.Key()})
				if err != nil {
					return err
				}
				for _, d := range dirs {
					paths[id] = append(paths[id], d.Path)
				}
			}
			if !slices.Contains(paths[id], m.Dirs[id]) {
				return fmt.Errorf("broker %d has no log directory %s; it has %s", id, m.Dirs[id], strings.Join(paths[id], ", "))
			}
		}
	}
	return nil
}

// warnMinISR warns of topics that are left with no replica beyond their min.insync.replicas.
func warnMinISR(ctx context.Context, a *clikit.App, client *admin.Client, plan []moves.Move) {
	factors := map[string]int{}
	for _, m := range plan {
		if len(m.To) < len(m.From) {
			factors[m.Topic] = len(m.To)
		}
	}
	configs, _ := client.TopicConfigs(ctx, clikit.SortedKeys(factors), "min.insync.replicas") // only for the warning
	for _, topic := range clikit.SortedKeys(configs) {
		if value := configs[topic][0].Value; value != nil {
			if minISR, _ := strconv.Atoi(*value); minISR >= factors[topic] {
				moving.Notef(a, "warning: %s has min.insync.replicas=%d, so with %s it accepts no acks=all writes while a replica is offline", topic, minISR, clikit.Count(factors[topic], "replica"))
			}
		}
	}
}
