package redis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

const (
	streamFormat      = "stream %q %d %d"
	replicationFormat = "replication %s %d"
)

// Verify implements sdk.Verifier.
func (s *sink) Verify(ctx context.Context, receipts []sdk.Receipt) error {
	verify := s.verifyReplication
	if s.kind == "stream" {
		verify = s.verifyStreams
	}
	err := verify(ctx, receipts)
	if sdk.IsRetriable(err) {
		s.client.reset() // after a failover, the address may lead to another server
	}
	return err
}

// verifyStreams compares the positions that the streams store. A missing position is no evidence, because
// users delete it together with its stream.
func (s *sink) verifyStreams(ctx context.Context, receipts []sdk.Receipt) error {
	type query struct {
		*sdk.Receipt
		stream string
		old    tabular.Position // zero if the stream is not that of the receipt
	}
	var queries []query
	var commands []keyed
	for i := range receipts {
		q := query{Receipt: &receipts[i]}
		_, _ = fmt.Sscanf(q.Text, streamFormat, &q.stream, &q.old.Next, &q.old.Time) // another text leaves the zero values
		if q.Written && s.streams[q.From] != "" && s.streams[q.From] != q.stream {
			q.stream, q.old = s.streams[q.From], tabular.Position{}
		}
		if q.stream != "" {
			queries = append(queries, q)
			for _, sameSlot := range []bool{true, s.client.server.cluster} { // only a write shows which name a server needs
				key, field := s.positionOf(q.stream, q.From, sameSlot)
				commands = append(commands, keyed{key, command{"HGET", key, field}})
			}
		}
	}
	if commands == nil {
		return nil
	}
	replies, err := s.client.run(ctx, commands)
	for i, q := range queries[:len(replies)/2] {
		reply := replies[2*i]
		if reply.Error() != nil { // the position is missing, or the user may not read that name
			reply = replies[2*i+1]
		}
		text, _ := reply.ToString() // empty for a missing position and for an error
		var now tabular.Position
		_, invalid := fmt.Sscan(text, &now.Next, &now.Time)
		switch {
		case invalid != nil:
			err = cmp.Or(err, errorOf(reply))
		case now.Compare(q.old) < 0 && q.old != (tabular.Position{}):
			q.Loss, q.Fatal = fmt.Sprintf("the Redis stream %s has returned to offset %d", q.stream, now.Next), true
		case q.Written:
			q.Text = fmt.Sprintf(streamFormat, q.stream, now.Next, now.Time)
		}
	}
	return err
}

// verifyReplication compares replication offsets. A promoted replica reports where it left the history of
// its primary. Other histories cannot be compared, because a restart also starts a new one.
func (s *sink) verifyReplication(ctx context.Context, receipts []sdk.Receipt) error {
	if s.client.server.cluster {
		return errors.New("only streams can be verified in a Redis cluster")
	}
	replies, err := s.client.run(ctx, []keyed{{command: command{"INFO", "replication"}}})
	if err != nil {
		return err
	}
	text, err := replies[0].ToString()
	if err != nil {
		return classify(err)
	}
	info := map[string]string{}
	for line := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(line, ":")
		info[name] = value
	}
	offset, err := strconv.ParseInt(info["master_repl_offset"], 10, 64)
	if err != nil || info["role"] != "master" { // a replica may still catch up
		return err
	}
	ends := map[string]int64{info["master_replid"]: offset}
	next, err := strconv.ParseInt(info["second_repl_offset"], 10, 64)
	if err == nil && next > 0 {
		ends[info["master_replid2"]] = next - 1
	}
	for i := range receipts {
		r := &receipts[i]
		var id string
		var written int64
		_, _ = fmt.Sscanf(r.Text, replicationFormat, &id, &written) // another text leaves the zero values
		end, related := ends[id]
		if related && end < written {
			r.Loss = fmt.Sprintf("Redis has returned to the replication offset %d, but the sink has written up to %d", end, written)
		}
		if r.Written {
			r.Text = fmt.Sprintf(replicationFormat, info["master_replid"], offset)
		}
	}
	return nil
}
