package txn

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

//go:generate go test -run TestDocsAreCurrent . -write-docs

var writeDocs = flag.Bool("write-docs", false, "regenerate the table in docs/guarantees.md")

const (
	docsPath  = "../../../docs/guarantees.md"
	docsBegin = "<!-- generated from package broker/coordinator/txn by make docs -->\n"
	docsEnd   = "<!-- end -->\n"
)

// inState returns a state machine in which transactional ID "x" has state s, and the ID and epoch
// of its producer.
func inState(t *testing.T, s State) (*Machine, coord.Producer) {
	t.Helper()
	w := newWorld(1)
	m := w.rt.Machine().(*Machine)
	by := coord.Producer{}
	handle := func(req kmsg.Request) coord.Outcome {
		return m.Handle(w.t, w, coord.Request{Token: 1, Body: req, ProducerID: 7})
	}
	init := initRequest()
	r := handle(init).Replies[0].Response.(*kmsg.InitProducerIDResponse)
	by = coord.Producer{ID: r.ProducerID, Epoch: r.ProducerEpoch}
	if s == Empty {
		return m, by
	}
	handle(addRequest(by))
	if s == Ongoing {
		return m, by
	}
	out := handle(endRequest(by, s == PrepareCommit || s == CompleteCommit))
	by.Epoch++
	if s == CompleteCommit || s == CompleteAbort {
		for _, send := range out.Sends {
			m.Answered(w.t, w, send.ID, w.mark(send.Body.(*kmsg.WriteTxnMarkersRequest)))
		}
	}
	if got := m.txns["x"].state; got != s {
		t.Fatalf("got state %s, want %s", got, s)
	}
	return m, by
}

func initRequest() *kmsg.InitProducerIDRequest {
	r := kmsg.NewPtrInitProducerIDRequest()
	r.Version, r.TransactionalID, r.TransactionTimeoutMillis = 5, new("x"), 10_000
	return r
}

// renewRequest builds the request of a producer that recovers from an error (KIP-360).
func renewRequest(by coord.Producer) *kmsg.InitProducerIDRequest {
	r := initRequest()
	r.ProducerID, r.ProducerEpoch = by.ID, by.Epoch
	return r
}

func addRequest(by coord.Producer) *kmsg.AddPartitionsToTxnRequest {
	r := kmsg.NewPtrAddPartitionsToTxnRequest()
	r.Version = 5
	r.Transactions = []kmsg.AddPartitionsToTxnRequestTransaction{{
		TransactionalID: "x", ProducerID: by.ID, ProducerEpoch: by.Epoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTransactionTopic{{Topic: "t", Partitions: []int32{0}}},
	}}
	return r
}

func endRequest(by coord.Producer, commit bool) *kmsg.EndTxnRequest {
	r := kmsg.NewPtrEndTxnRequest()
	r.Version, r.TransactionalID, r.ProducerID, r.ProducerEpoch, r.Commit = 5, "x", by.ID, by.Epoch, commit
	return r
}

// docsTable returns a Markdown table of the response to each request in each state.
func docsTable(t *testing.T) string {
	older := func(p coord.Producer) coord.Producer { p.Epoch--; return p }
	requests := []struct {
		label, checker string
		req            func(by coord.Producer) kmsg.Request
	}{
		{"initialize a new producer", "fenced-for-nothing", func(coord.Producer) kmsg.Request { return initRequest() }},
		{"request a new epoch after an error", "fenced-for-nothing", func(by coord.Producer) kmsg.Request { return renewRequest(by) }},
		{"write to a partition", "torn-transaction", func(by coord.Producer) kmsg.Request { return addRequest(by) }},
		{"commit", "commit-undone", func(by coord.Producer) kmsg.Request { return endRequest(by, true) }},
		{"abort", "G1a", func(by coord.Producer) kmsg.Request { return endRequest(by, false) }},
		{"commit with the previous epoch", "commit-undone", func(by coord.Producer) kmsg.Request { return endRequest(older(by), true) }},
		{"abort with the previous epoch", "G1a", func(by coord.Producer) kmsg.Request { return endRequest(older(by), false) }},
		{"request a new epoch with the previous epoch", "fenced-for-nothing", func(by coord.Producer) kmsg.Request { return renewRequest(older(by)) }},
		{"write with the previous epoch", "torn-transaction", func(by coord.Producer) kmsg.Request { return addRequest(older(by)) }},
	}
	var b strings.Builder
	b.WriteString("| Request |")
	for s := Empty; s < states; s++ {
		fmt.Fprintf(&b, " %s |", s)
	}
	b.WriteString(" Checker |\n|---" + strings.Repeat("|---", int(states)+1) + "|\n")
	for _, a := range requests {
		fmt.Fprintf(&b, "| %s |", a.label)
		for s := Empty; s < states; s++ {
			m, by := inState(t, s)
			w := newWorld(1)
			out := m.Handle(w.t, w, coord.Request{Token: 2, Body: a.req(by), ProducerID: 8})
			fmt.Fprintf(&b, " %s |", responseText(out))
		}
		fmt.Fprintf(&b, " `%s` |\n", a.checker)
	}
	return b.String()
}

// responseText describes the response that an outcome gives to the caller.
func responseText(out coord.Outcome) string {
	for _, r := range append(out.Immediate, out.Replies...) {
		if r.Token != 2 {
			continue
		}
		code := kafka.ErrNone
		switch resp := r.Response.(type) {
		case *kmsg.InitProducerIDResponse:
			code = kafka.ErrorCode(resp.ErrorCode)
		case *kmsg.AddPartitionsToTxnResponse:
			code = kafka.ErrorCode(resp.Transactions[0].Topics[0].Partitions[0].ErrorCode)
		case *kmsg.EndTxnResponse:
			code = kafka.ErrorCode(resp.ErrorCode)
		}
		if code == kafka.ErrNone {
			return "succeeds"
		}
		return code.Name()
	}
	return "waits for completion"
}

// TestDocsAreCurrent checks that the table in docs/guarantees.md matches the state machine.
func TestDocsAreCurrent(t *testing.T) {
	b, err := os.ReadFile(docsPath)
	if err != nil {
		t.Fatal(err)
	}
	head, rest, _ := strings.Cut(string(b), docsBegin)
	_, tail, ok := strings.Cut(rest, docsEnd)
	if !ok {
		t.Fatalf("%s has no markers for the generated table", docsPath)
	}
	want := head + docsBegin + docsTable(t) + docsEnd + tail
	if *writeDocs {
		if err := os.WriteFile(docsPath, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if want != string(b) {
		t.Errorf("%s does not match the state machine: run make docs", docsPath)
	}
}
