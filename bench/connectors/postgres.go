package connectors

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/wait"
)

// query runs statements, and returns the first value of the last one, if there is one.
func (c *Config) query(ctx context.Context, text string) (string, error) {
	results, err := c.database.Exec(ctx, text).ReadAll()
	if err != nil || len(results[len(results)-1].Rows) == 0 {
		return "", err
	}
	return string(results[len(results)-1].Rows[0][0]), nil
}

// deleted is the version of a change that deletes its order.
const deleted = -1

// workload returns the changes that precede a run, and those that are measured.
type workload func(orders []order) (setup, measured []order)

func upserts(orders []order) (setup, measured []order) { return nil, orders }

// mixed changes each of half of the orders twice on average. A fifth of the changes are deletes.
func mixed(orders []order) (setup, measured []order) {
	random := rand.New(rand.NewPCG(1, 2))
	for i := range orders {
		change := order{orders[random.IntN(len(orders)/2)].id, i}
		if random.IntN(5) == 0 {
			change.version = deleted
		}
		measured = append(measured, change)
	}
	return nil, measured
}

func deletes(orders []order) (setup, measured []order) {
	for _, o := range orders {
		measured = append(measured, order{o.id, deleted})
	}
	return orders, measured
}

func (o order) change() *kgo.Record {
	r := &kgo.Record{Key: fmt.Appendf(nil, keyEnvelope, o.id)}
	if o.version != deleted {
		r.Value = fmt.Appendf(nil, valueEnvelope, o.json())
	}
	return r
}

func sqlSink(changes workload) func(context.Context, *side) (runner, error) {
	return func(ctx context.Context, s *side) (runner, error) {
		_, err := s.query(ctx, "CREATE TABLE "+s.name+" ("+orderColumns+")")
		if err == nil {
			err = s.createTopic(ctx, s.name)
		}
		if err != nil {
			return nil, err
		}
		run := func(ctx context.Context) (Result, error) {
			orders := s.next()
			setup, measured := changes(orders)
			rows := tableModel{side: s, first: orders[0].id, versions: map[int]int{}}
			if setup != nil {
				_, err := rows.apply(ctx, setup)
				if err != nil {
					return Result{}, err
				}
			}
			return rows.apply(ctx, measured)
		}
		return run, s.start(ctx, map[string]string{
			"connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector", "topics": s.name,
			"connection.url":      "jdbc:postgresql://" + s.PostgresAddr + "/postgres?sslmode=disable",
			"connection.username": "postgres", "connection.password": "unused",
			"insert.mode": "upsert", "primary.key.mode": "record_key", "delete.enabled": "true",
		})
	}
}

// tableModel holds the rows that a table must have from the ID first on.
type tableModel struct {
	*side
	first    int
	versions map[int]int // by ID
	marks    int
}

// apply passes changes through the sink. A last change of a row with a negative ID shows that the sink is done.
func (m *tableModel) apply(ctx context.Context, changes []order) (Result, error) {
	for _, o := range changes {
		m.versions[o.id] = o.version
	}
	var rows []order
	for _, id := range slices.Sorted(maps.Keys(m.versions)) {
		if m.versions[id] != deleted {
			rows = append(rows, order{id, m.versions[id]})
		}
	}
	want := digest(each(rows, func(o order) []byte { return o.format("%d,%d,%d,%s,%s,%s,%v,%t") }))
	m.marks++
	mark := order{-m.runs, m.marks}
	fill := func() error { return m.write(ctx, each(append(slices.Clip(changes), mark), order.change)) }
	r, err := m.drain(ctx, fill, func() error {
		version, err := m.query(ctx, fmt.Sprintf("SELECT version FROM %s WHERE id = %d", m.name, mark.id))
		return errors.Join(err, wait.Expect(version == fmt.Sprint(mark.version), "the last change is missing"))
	})
	if err != nil {
		return r, err
	}
	const line = `concat_ws(',', id, version, customer, city, status, note, amount, paid::text) || E'\n'`
	const hash = "SELECT md5(coalesce(string_agg(" + line + ", '' ORDER BY id), '')) FROM %s WHERE id >= %d"
	return r, wait.Every(10*time.Second, pollEvery, func() error { // the last batch may take two transactions
		got, err := m.query(ctx, fmt.Sprintf(hash, m.name, m.first))
		return errors.Join(err, expectEqual(got, want))
	})
}

const (
	// captureRate is the number of transactions per second, each of which inserts one row.
	captureRate = 100
	// captureBurst is how many runs' worth of transactions come first, without pauses. At captureRate, a JVM would
	// take minutes to compile the code.
	captureBurst = 30
)

func capture(ctx context.Context, s *side) (runner, error) {
	topic := s.name + ".public." + s.name
	_, err := s.query(ctx, "CREATE TABLE "+s.name+" ("+orderColumns+")")
	if err == nil {
		err = s.createTopic(ctx, topic)
	}
	if err != nil {
		return nil, err
	}
	host, port, _ := net.SplitHostPort(s.PostgresAddr) // the address is valid
	err = s.start(ctx, map[string]string{
		"connector.class": "io.debezium.connector.postgresql.PostgresConnector", "plugin.name": "pgoutput",
		"database.hostname": host, "database.port": port, "database.user": "postgres", "database.dbname": "postgres",
		"database.sslmode": "disable", "topic.prefix": s.name, "table.include.list": "public." + s.name,
		"slot.name": s.name, "publication.name": s.name,
	})
	if err != nil {
		return nil, err
	}
	err = s.await(ctx, func() error {
		const text = "SELECT state FROM pg_stat_replication JOIN pg_replication_slots ON active_pid = pid " +
			"WHERE slot_name = '%s'"
		state, err := s.query(ctx, fmt.Sprintf(text, s.name))
		return errors.Join(err, wait.Expect(state == "streaming", "the connector does not stream"))
	})
	for i := 0; i < captureBurst && err == nil; i++ {
		_, err = s.insert(ctx, topic, 0)
	}
	return func(ctx context.Context) (Result, error) { return s.insert(ctx, topic, time.Second/captureRate) }, err
}

// insert inserts the orders of a run at an interval, and compares the topic with them.
func (s *side) insert(ctx context.Context, topic string, every time.Duration) (Result, error) {
	orders := s.next()
	var events [][]byte
	r, err := s.measureWorker(func() (err error) {
		began := time.Now()
		for i := 0; i < len(orders) && err == nil; i++ {
			time.Sleep(time.Until(began.Add(time.Duration(i) * every))) // the load has a fixed rate
			values := orders[i].format("(%d, %d, %d, '%s', '%s', '%s', %v, %t)")
			_, err = s.query(ctx, "INSERT INTO "+s.name+" VALUES "+string(values))
		}
		if err == nil {
			events, err = s.read(ctx, topic, orders[0].id, len(orders))
		}
		return err
	})
	if err != nil {
		return r, err
	}
	for i := range events {
		events[i] = member(events[i], "payload", "after")
	}
	return r, expectEqual(digest(slices.Values(events)), digest(each(orders, order.json)))
}
