package redshift

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

// offsets is the table that holds the positions of the routes.
type offsets struct {
	*database
	table, connector string
	exists           bool // the last transaction has found the table
}

// begin starts a transaction and locks the table. The lock precedes every read, so the transaction's
// snapshot includes all earlier writers, and no serializable isolation violation can occur among them.
func (o *offsets) begin(ctx context.Context) error {
	if err := o.connect(ctx); err != nil {
		return err
	}
	cached := o.exists // SVV_COLUMNS can be slow, because it includes the external catalogs
	if !cached {
		if err := o.create(ctx); err != nil {
			return err
		}
	}
	err := o.exec(ctx, "BEGIN", "LOCK "+o.qualified(o.table))
	o.exists = err == nil
	if cached && sqlState(err) == "42P01" { // the table was dropped
		return o.begin(ctx)
	}
	return err
}

// create creates the table unless it exists.
func (o *offsets) create(ctx context.Context) error {
	l, err := o.Describe(ctx, o.table)
	if err == nil && l == nil {
		err = o.exec(ctx, "CREATE TABLE IF NOT EXISTS "+o.qualified(o.table)+" (connector VARCHAR(1024) NOT NULL, target VARCHAR(1024) NOT NULL, topic VARCHAR(256) NOT NULL, "+
			"kafka_partition INTEGER NOT NULL, next_offset BIGINT NOT NULL, max_timestamp BIGINT NOT NULL, topic_id BIGINT NOT NULL)")
		if code := sqlState(err); code == "23505" || code == "42P07" || code == "42710" { // another task has created it concurrently
			err = sdk.Retriable(err)
		}
	}
	if err != nil {
		return fmt.Errorf("cannot use the offsets table %s: %w", o.table, err)
	}
	return nil
}

// read returns the positions of the connector.
func (o *offsets) read(ctx context.Context) (map[tabular.Route]*tabular.Progress, error) {
	rows, err := o.query(ctx, "SELECT target, topic, kafka_partition, next_offset, max_timestamp, topic_id FROM "+o.qualified(o.table)+" WHERE connector = "+o.literal(o.connector))
	positions := map[tabular.Route]*tabular.Progress{}
	for _, row := range rows {
		number := func(i int) int64 { n, _ := strconv.ParseInt(row[i], 10, 64); return n } // the columns are integers
		route := tabular.Route{Table: row[0], From: sdk.TopicPartition{Topic: row[1], Partition: int32(number(2))}}
		positions[route] = &tabular.Progress{Position: tabular.Position{Next: number(3), Time: number(4), Topic: number(5)}}
	}
	return positions, err
}

// write replaces the positions of the connector.
func (o *offsets) write(ctx context.Context, positions map[tabular.Route]*tabular.Progress) error {
	var rows []string
	for _, route := range slices.SortedFunc(maps.Keys(positions), tabular.Route.Compare) {
		p := positions[route]
		rows = append(rows, fmt.Sprintf("(%s, %s, %s, %d, %d, %d, %d)", o.literal(o.connector), o.literal(route.Table), o.literal(route.From.Topic), route.From.Partition, p.Next, p.Time, p.Topic))
	}
	return o.exec(ctx, "DELETE FROM "+o.qualified(o.table)+" WHERE connector = "+o.literal(o.connector),
		"INSERT INTO "+o.qualified(o.table)+" (connector, target, topic, kafka_partition, next_offset, max_timestamp, topic_id) VALUES "+strings.Join(rows, ", "))
}

// forget returns the statement that deletes the positions of a table.
func (o *offsets) forget(table string) string {
	return "DELETE FROM " + o.qualified(o.table) + " WHERE target = " + o.literal(table)
}
