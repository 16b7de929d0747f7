package groups

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

type (
	offsets          = map[adminclient.Partition]int64
	committedOffsets = map[adminclient.Partition]adminclient.Committed
)

// plan holds the new offsets of a group.
type plan struct {
	group   string
	offsets offsets
}

// shareScenarioOptions is the number of scenarioOptions that share groups have.
const shareScenarioOptions = 3

// scenarioOptions returns the options that select the new offsets, except for --to-current.
func scenarioOptions() []options.Option {
	return []options.Option{
		options.Flag("to-earliest", "reset to the log start offsets"),
		options.Flag("to-latest", "reset to the log end offsets"),
		options.String("to-datetime", "TIME", "reset to a time, as YYYY-MM-DDThh:mm:ss.sss in UTC or with a zone offset"),
		options.String("by-duration", "DURATION", "reset to a time before now, as PnDTnHnMnS"),
		options.Long("to-offset", "OFFSET", "reset to an offset"),
		options.Long("shift-by", "N", "move the offsets forward, or back if N is negative"),
		options.String("from-file", "FILE", "reset to the offsets in a CSV file"),
	}
}

func scenarios() []string {
	return []string{"to-offset", "to-datetime", "by-duration", "to-earliest", "to-latest", "to-current", "shift-by", "from-file"}
}

func errNoScope() error {
	return options.Errorf("One of the reset scopes should be defined: --all-topics, --topic.")
}

// parseTopics parses arguments such as "orders" and "orders:0,1". It returns the named partitions,
// and the topics that name none.
func parseTopics(args []string) (partitions []adminclient.Partition, whole []string, err error) {
	for _, arg := range args {
		parts := java.Split(arg, ":")
		if !strings.Contains(arg, ":") {
			whole = append(whole, arg)
			continue
		}
		if len(parts) != 2 {
			return nil, nil, options.Errorf("Invalid topic arg '%s', expected topic name and partitions", arg)
		}
		for _, text := range java.Split(parts[1], ",") {
			index, err := strconv.ParseInt(text, 10, 32)
			if err != nil {
				return nil, nil, options.Errorf("Invalid partition '%s' specified in topic arg '%s''", text, arg)
			}
			partitions = append(partitions, adminclient.Partition{Topic: parts[0], Index: int32(index)})
		}
	}
	return partitions, whole, nil
}

// partitionsOf returns the partitions that the arguments of parseTopics select.
func (s *session) partitionsOf(args []string) ([]adminclient.Partition, error) {
	partitions, whole, err := parseTopics(args)
	if err != nil {
		return nil, err
	}
	states, err := s.client.States(whole)
	return append(partitions, adminclient.Sorted(states)...), err
}

// checkPartitions fails unless all partitions exist and have a leader.
func (s *session) checkPartitions(partitions []adminclient.Partition) error {
	states, err := s.client.States(adminclient.TopicsOf(partitions))
	var unknown, leaderless []adminclient.Partition
	for _, p := range partitions {
		if state, ok := states[p]; !ok {
			unknown = append(unknown, p)
		} else if state.Leader < 0 {
			leaderless = append(leaderless, p)
		}
	}
	switch {
	case err != nil:
		return rethrown(err)
	case unknown != nil:
		return &adminclient.Error{Code: kerr.UnknownTopicOrPartition, Message: fmt.Sprintf(`The partitions "%s" do not exist`, java.Join(unknown, ","))}
	case leaderless != nil:
		return &adminclient.Error{Code: kerr.LeaderNotAvailable, Message: fmt.Sprintf(`The partitions "%s" have no leader`, java.Join(leaderless, ","))}
	}
	return nil
}

// resetAll calls reset for each group that is inactive or does not exist.
func (s *session) resetAll(ids []string, stateOf func(string) (string, error), reset func(string) (offsets, error)) (plans []plan, err error) {
	for _, id := range java.Strings(ids) {
		p := plan{group: id}
		switch state, err := stateOf(id); {
		case err != nil && !adminclient.Is(err, kerr.GroupIDNotFound):
			return nil, rethrown(err)
		case err == nil && state != "Empty" && state != "Dead":
			s.printError("Assignments can only be reset if the group '%s' is inactive, but the current state is %s.", id, state)
		default:
			if p.offsets, err = reset(id); err != nil {
				return nil, err
			}
		}
		plans = append(plans, p)
	}
	return plans, nil
}

// reset computes the new offsets of a consumer or streams group, and commits them with --execute.
func (s *session) reset(group string, partitions []adminclient.Partition, committed committedOffsets) (offsets, error) {
	targets, err := s.targets(group, partitions, committed)
	if err == nil && s.Has("execute") {
		err = s.client.CommitOffsets(group, targets)
	}
	return targets, err
}

// targets returns the offsets that the scenario option selects.
func (s *session) targets(group string, partitions []adminclient.Partition, committed committedOffsets) (offsets, error) {
	switch {
	case s.Has("to-earliest"):
		return s.offsetsAt(partitions, adminclient.Earliest)
	case s.Has("to-latest"):
		return s.offsetsAt(partitions, adminclient.Latest)
	case s.Has("to-datetime", "by-duration"):
		return offsetsAtTime(s.Call, s.client, partitions, "\nWarn: Partition %d from topic %s is empty. Falling back to latest known offset.\n")
	case s.Has("from-file"):
		byGroup, err := readPlan(s.String("from-file"), s.Strings("group"))
		if err != nil {
			return nil, err
		}
		if byGroup[group] == nil {
			s.printError("No reset plan for group %s found", group)
		}
		return s.clamp(byGroup[group])
	case s.Has("to-current"):
		targets, err := s.offsetsAt(partitions, adminclient.Latest)
		for _, p := range partitions {
			if current, ok := committed[p]; ok {
				targets[p] = current.Offset
			}
		}
		return targets, err
	case !s.Has("to-offset", "shift-by"):
		return nil, options.Errorf("Option '[reset-offsets]' requires one of the following scenarios: [[%s]]", strings.Join(scenarios(), "], ["))
	}
	targets := offsets{}
	for _, p := range partitions {
		if current, ok := committed[p]; s.Has("to-offset") {
			targets[p] = s.Long("to-offset")
		} else if ok {
			targets[p] = shift(current.Offset, s.Long("shift-by"))
		} else {
			return nil, options.Errorf("Cannot shift offset for partition %s since there is no current committed offset", p)
		}
	}
	return s.clamp(targets)
}

// shift adds n to an offset without overflow.
func shift(offset, n int64) int64 { return offset + min(n, math.MaxInt64-offset) }

func (s *session) offsetsAt(partitions []adminclient.Partition, timestamp int64) (offsets, error) {
	found, err := s.client.Offsets(partitions, timestamp)
	return found, rethrown(err)
}

// bounds returns the log start offsets and the log end offsets of partitions.
func bounds(client *adminclient.Client, partitions []adminclient.Partition) (starts, ends offsets, err error) {
	if starts, err = client.Offsets(partitions, adminclient.Earliest); err != nil {
		return nil, nil, err
	}
	ends, err = client.Offsets(partitions, adminclient.Latest)
	return starts, ends, err
}

// clamp moves each offset into the range of its log.
func (s *session) clamp(targets offsets) (offsets, error) {
	partitions := adminclient.Sorted(targets)
	starts, ends, err := bounds(s.client, partitions)
	if err != nil {
		return nil, rethrown(err)
	}
	for _, p := range partitions {
		if targets[p] > ends[p] {
			s.Warnf("WARN New offset (%d) is higher than latest offset for topic partition %s. Value will be set to %d", targets[p], p, ends[p])
		} else if targets[p] < starts[p] {
			s.Warnf("WARN New offset (%d) is lower than earliest offset for topic partition %s. Value will be set to %d", targets[p], p, starts[p])
		}
		targets[p] = min(max(targets[p], starts[p]), ends[p])
	}
	return targets, nil
}

// offsetsAtTime returns the offsets for --to-datetime or --by-duration. A partition without a later
// record gets its end offset, and its index and topic are printed with the given format.
func offsetsAtTime(c *tool.Call, client *adminclient.Client, partitions []adminclient.Partition, format string) (offsets, error) {
	at, err := java.ParseDateTime(c.String("to-datetime"))
	if c.Has("by-duration") {
		var ago time.Duration
		ago, err = java.ParseDuration(c.String("by-duration"))
		at = time.Now().Add(-ago)
	}
	if err != nil {
		return nil, err
	}
	found, err := client.Offsets(partitions, max(0, at.UnixMilli())) // negative timestamps have special meanings
	ends, endsErr := client.Offsets(partitions, adminclient.Latest)
	if err := cmp.Or(err, endsErr); err != nil {
		return nil, rethrown(err)
	}
	for _, p := range java.Partitions(slices.DeleteFunc(slices.Clone(partitions), func(p adminclient.Partition) bool { return found[p] >= 0 })) {
		c.Printf(format, p.Index, p.Topic)
		found[p] = ends[p]
	}
	return found, nil
}

func resetColumns() []tool.Column {
	return []tool.Column{tool.Growing("GROUP", 15), tool.Growing("TOPIC", 15), tool.Fixed("PARTITION", 10), tool.Fixed("NEW-OFFSET", 0)}
}

// printPlans prints new offsets as a table, or as CSV with --export.
func (s *session) printPlans(plans []plan, columns []tool.Column) {
	table := tool.Table{Columns: columns}
	var csv strings.Builder
	for _, p := range plans {
		if columns[0].Grows { // a group without offsets has no row, but widens the column
			columns[0].Width = max(columns[0].Width, len([]rune(p.group)))
		}
		for _, partition := range java.Partitions(adminclient.Sorted(p.offsets)) {
			table.Add(p.group, partition.Topic, partition.Index, p.offsets[partition])
			if len(s.Strings("group")) != 1 {
				csv.WriteString(csvField(p.group) + ",")
			}
			fmt.Fprintf(&csv, "%s,%d,%d\n", csvField(partition.Topic), partition.Index, p.offsets[partition])
		}
	}
	if s.Has("export") || len(plans) == 0 {
		s.Println(csv.String())
	} else {
		s.Printf("\n%s", &table)
	}
}
