package nexmark

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/bench/peer"
	"github.com/moldau/moldau/bench/proc"
	"github.com/moldau/moldau/internal/testkit/ports"
)

const (
	progressEvery = 200 * time.Millisecond
	jobTimeout    = 10 * time.Minute
	// settledPolls is how often the committed offsets, with the watermarks in their metadata, must be the same.
	// The offsets of a commit can be visible before its last records.
	settledPolls = 3
)

// moldau is one SQL server that runs all queries, one after another.
type moldau struct {
	*peer.Server
	broker string
	adm    *kadm.Client
	drop   string       // the statements that remove the current query
	feed   func() error // writes the input after the query has been created; nil for a backlog
}

func (c Config) startMoldau(ctx context.Context, adm *kadm.Client) (*moldau, error) {
	addrs, err := ports.Reserve(2)
	if err != nil {
		return nil, err
	}
	command := []string{c.Binary, "sql", "server", "-b", c.Broker.Addr}
	settings := []string{
		"listeners=http://" + addrs[0], "ksql.streams.state.dir=" + filepath.Join(c.Data, "nexmark-state"), "ksql.streams.auto.offset.reset=earliest",
		"moldau.sql.postgres.listener=none", "ksql.schema.registry.url=http://" + addrs[1], // no query uses the registry
	}
	if !c.Defaults { // like Flink
		settings = append(settings, "ksql.streams.default.dsl.store=in_memory", "compression.type=none")
	}
	for _, setting := range settings {
		command = append(command, "--set", setting)
	}
	s, err := peer.Start(peer.Spec{Name: "the SQL server", HTTP: addrs[0], Command: command})
	if err != nil {
		return nil, err
	}
	m := &moldau{Server: s, broker: c.Broker.Addr, adm: adm}
	if err := s.Await(time.Minute, progressEvery, func() error { return m.ExecuteSQL(ctx, "SHOW STREAMS;") }); err != nil {
		return nil, errors.Join(err, s.Stop())
	}
	return m, nil
}

func (m *moldau) run(ctx context.Context, query int, input, output string) error {
	sources, queries := parse(moldauScript)
	kind, name := "STREAM", strings.ToUpper(strings.ReplaceAll(output, "-", "_"))
	if queries[query].key != "" {
		kind = "TABLE"
	}
	m.drop = fmt.Sprintf("DROP %s IF EXISTS %s; DROP STREAM person; DROP STREAM auction; DROP STREAM bid; DROP TABLE side;", kind, name)
	create := fmt.Sprintf("CREATE %s %s WITH (kafka_topic='%s', key_format='JSON') AS %s", kind, name, output, queries[query].text)
	if err := m.ExecuteSQL(ctx, strings.ReplaceAll(sources, "$input", input)+create); err != nil {
		return err
	}
	if m.feed != nil {
		if err := m.feed(); err != nil {
			return err
		}
	}
	var last kadm.OffsetResponses
	// The watermark that closes the last windows, or releases the last lookups, follows the records by a few commits.
	text := queries[query].text
	confirmed, closed := 0, !strings.Contains(text, "EMIT FINAL") && !strings.Contains(text, "JOIN side")
	return m.Await(jobTimeout, progressEvery, func() error {
		committed, err := m.caughtUp(ctx, "_"+name+"_", input)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil || !reflect.DeepEqual(committed, last) {
			confirmed, last = 0, committed
		}
		if err != nil {
			return err
		}
		if !closed {
			_, closed, err = readDigest(ctx, m.broker, output, false)
			return errors.Join(err, errors.New("the last results wait for the watermark"))
		}
		confirmed++
		if confirmed < settledPolls {
			return errors.New("the end is not confirmed")
		}
		return nil
	})
}

// caughtUp returns the offsets of the query whose group contains name. It returns an error unless they cover all
// its input, including its repartition topics.
func (m *moldau) caughtUp(ctx context.Context, name, input string) (kadm.OffsetResponses, error) {
	groups, err := m.adm.ListGroups(ctx)
	i := slices.IndexFunc(groups.Groups(), func(g string) bool { return strings.Contains(g, name) })
	if err != nil || i < 0 {
		return nil, errors.Join(err, errors.New("the query has no group"))
	}
	committed, fetchErr := m.adm.FetchOffsets(ctx, groups.Groups()[i])
	ends, err := m.adm.ListEndOffsets(ctx)
	err = errors.Join(err, fetchErr)
	started := false
	ends.Each(func(end kadm.ListedOffset) {
		at, reads := committed.Lookup(end.Topic, end.Partition)
		if reads && strings.HasPrefix(end.Topic, input+"-") {
			started = true
		} else if strings.Contains(end.Topic, name) && strings.HasSuffix(end.Topic, "-repartition") {
			end.Offset-- // the last transaction marker
		} else {
			return
		}
		if at.At < end.Offset {
			err = fmt.Errorf("%s is committed up to %d of %d", end.Topic, at.At, end.Offset)
		}
	})
	if !started {
		return nil, errors.Join(err, errors.New("the query has committed nothing"))
	}
	return committed, err
}

func (m *moldau) clean(ctx context.Context) error { return m.ExecuteSQL(ctx, m.drop) }

func (m *moldau) cpu() (time.Duration, error) {
	p, err := proc.Real().Process(m.PID)
	return p.CPU, err
}
