package soak

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/testkit/wait"
)

var inSync = regexp.MustCompile(`"underReplicated": *0\b`)

// awaitRecovery waits until all replicas are in sync, and until new changes have passed through each
// part of the pipeline. Otherwise a later restart could hide a process that is stuck.
func (c *company) awaitRecovery() {
	c.Helper()
	began := time.Now()
	c.await("the replicas", func() error {
		out, err := c.try(c.primary, "moldau cluster status --format json")
		return wait.Expect(err == nil && inSync.MatchString(out), "%s %v", out, err)
	})
	c.awaitChildren()
	marker := fmt.Sprint("marker ", began.UnixNano())
	// The application does not use these keys.
	_, err := c.source.Exec(c.Context(), fmt.Sprintf(`INSERT INTO customers VALUES (-1, '%s') ON CONFLICT (id) DO UPDATE SET name = excluded.name;
		INSERT INTO orders VALUES (-1, -1, '%[1]s') ON CONFLICT (id) DO UPDATE SET item = excluded.item`, marker))
	must(c, err)
	id, err := c.number(c.source, "INSERT INTO payments (method, cents) VALUES ('marker', 1) RETURNING id")
	must(c, err)
	markers, err := c.number(c.source, "SELECT count(*) FROM payments WHERE method = 'marker'")
	must(c, err)

	c.awaitRow("the capture and the sink", fmt.Sprint("shop_public_payments WHERE id = ", id))
	c.awaitRow("the join", fmt.Sprintf("report_orders WHERE item = '%s' AND name = item", marker))
	c.awaitRow("the window", fmt.Sprint("report_revenue WHERE channel = 'marker' HAVING sum(payments) >= ", markers))
	c.await("the queue", func() error {
		receipts, err := os.ReadFile(c.path("receipts.jsonl"))
		must(c, err)
		return wait.Expect(strings.Contains(string(receipts), fmt.Sprintf(`"id":%d,`, id)), "the worker has not received the payment %d", id)
	})
	c.await("the mirror", func() error {
		out, err := c.try(c.standby, fmt.Sprintf("env MOLDAU_REGISTRY= moldau consume shop.public.customers -e --read-committed -o @%d", began.UnixMilli()))
		return wait.Expect(err == nil && strings.Contains(out, marker), "the standby does not have the customer %q: %v", marker, err)
	})
	c.say("recovered after %s, with %d payments", time.Since(began).Round(time.Second), id)
}

// awaitTiering waits until the current payments of a site are only in the store. The application must still
// run, so that the segments roll.
func (c *company) awaitTiering(s *site) {
	c.Helper()
	last := map[int32]int64{}
	for line := range strings.Lines(c.run(s, `env MOLDAU_REGISTRY= moldau consume -e --output '%p %o\n' `+payments.topic)) {
		var partition int32
		var offset int64
		_, err := fmt.Sscan(line, &partition, &offset)
		if err == nil { // the other lines are notices
			last[partition] = offset
		}
	}
	c.await("the tiering of the "+s.name, func() error {
		out, err := c.try(s, "moldau topic storage --format json "+payments.topic)
		if err != nil {
			return err
		}
		var storage admin.Storage
		must(c, json.Unmarshal([]byte(out), &storage))
		local := slices.ContainsFunc(storage.Partitions, func(p admin.TieredPartition) bool { return p.LocalStart <= last[p.Partition] })
		return wait.Expect(!local && len(last) > 0 && len(storage.Partitions) == len(last), "the last offsets were %v:\n%s", last, out)
	})
	c.say("ok: the %s has moved its payments to the store, up to the offsets %v", s.name, last)
}

// awaitRow waits until a query of the sink's database has a result.
func (c *company) awaitRow(what, from string) {
	c.Helper()
	c.await(what, func() error {
		_, err := c.number(c.sink, "SELECT 1 FROM "+from)
		return wait.Expect(err == nil, "%s: %v", from, err)
	})
}
