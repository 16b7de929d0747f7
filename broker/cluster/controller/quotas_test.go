package controller

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

type quotaOp = kmsg.AlterClientQuotasRequestEntryOp

// quotaEntry returns one entry of an AlterClientQuotas request. The entity consists of type=name
// pairs that are separated by spaces. A type without a name is the default entity.
func quotaEntry(entity string, ops ...quotaOp) kmsg.AlterClientQuotasRequestEntry {
	entry := kmsg.AlterClientQuotasRequestEntry{Ops: ops}
	for _, part := range strings.Fields(entity) {
		typ, name, named := strings.Cut(part, "=")
		e := kmsg.AlterClientQuotasRequestEntryEntity{Type: typ}
		if named {
			e.Name = &name
		}
		entry.Entity = append(entry.Entity, e)
	}
	return entry
}

func (f *fixture) alterQuotas(validateOnly bool, entries ...kmsg.AlterClientQuotasRequestEntry) []kmsg.AlterClientQuotasResponseEntry {
	req := &kmsg.AlterClientQuotasRequest{Version: 1, Entries: entries, ValidateOnly: validateOnly}
	return f.Handle(f.now, req).Reply.(*kmsg.AlterClientQuotasResponse).Entries
}

// storedQuotas returns the quotas in the image as sorted lines of entity, key and value.
func (f *fixture) storedQuotas() (lines []string) {
	for q := range f.Image().Quotas() {
		var parts []string
		for _, e := range q.Entity {
			if e.EntityName == nil {
				parts = append(parts, e.EntityType)
			} else {
				parts = append(parts, e.EntityType+"="+*e.EntityName)
			}
		}
		slices.Sort(parts)
		lines = append(lines, strings.Join(append(parts, q.Key, strconv.FormatFloat(q.Value, 'f', -1, 64)), " "))
	}
	slices.Sort(lines)
	return lines
}

// TestQuotaValidation checks which entities, keys and values are accepted.
func TestQuotaValidation(t *testing.T) {
	const produce, fetch, connect = "producer_byte_rate", "consumer_byte_rate", "connection_creation_rate"
	for _, c := range []struct {
		entity, key string
		value       float64
		valid       bool
	}{
		{"user=alice", produce, 1, true},
		{"user", fetch, 1 << 40, true},
		{"client-id=app", "request_percentage", 0.5, true},
		{"client-id user=alice", "controller_mutation_rate", 0.5, true},
		{"ip=192.0.2.1", connect, math.MaxInt32, true},
		{"ip", connect, 1, true},

		{"", produce, 1, false},
		{"group=a", produce, 1, false},
		{"user=", produce, 1, false},
		{"ip=192.0.2.1 user=alice", connect, 1, false},
		{"client-id=app ip=192.0.2.1", produce, 1, false},
		{"ip=not/an/address", connect, 1, false},

		{"user=alice", "unknown", 1, false},
		{"user=alice", connect, 1, false},
		{"ip", produce, 1, false},
		{"ip", "request_percentage", 1, false},

		{"user=alice", produce, 0, false},
		{"user=alice", "request_percentage", -1, false},
		{"user=alice", produce, 1.5, false},
		{"user=alice", fetch, 1.001, false},
		{"user=alice", fetch, 1e19, false},
		{"ip", connect, 1.5, false},
		{"ip", connect, math.MaxInt32 + 1, false},
	} {
		line := c.entity + " " + c.key + " " + strconv.FormatFloat(c.value, 'f', -1, 64)
		t.Run(line, func(t *testing.T) {
			want, stored := kafka.ErrInvalidRequest, []string(nil)
			if c.valid {
				want, stored = kafka.ErrNone, []string{line}
			}
			f, entry := newFixture(t), quotaEntry(c.entity, quotaOp{Key: c.key, Value: c.value})
			if res := f.alterQuotas(true, entry)[0]; kafka.ErrorCode(res.ErrorCode) != want || f.storedQuotas() != nil {
				t.Errorf("validate only: got %v and stored %q, want %v and no quotas", kafka.ErrorCode(res.ErrorCode), f.storedQuotas(), want)
			}
			res := f.alterQuotas(false, entry)[0]
			if kafka.ErrorCode(res.ErrorCode) != want || !slices.Equal(f.storedQuotas(), stored) {
				t.Errorf("got %v and stored %q, want %v and %q", kafka.ErrorCode(res.ErrorCode), f.storedQuotas(), want, stored)
			}
			if p := new(printer); p.text(res.Entity) != p.text(entry.Entity) {
				t.Errorf("the result is for the entity %s", p.text(res.Entity))
			}
		})
	}
}

// TestQuotaChanges checks that the changes of one entity are atomic and independent of other
// entities. The order of an entity's parts is irrelevant, and removing an unset quota succeeds.
func TestQuotaChanges(t *testing.T) {
	f := newFixture(t)
	produce, fetch := quotaOp{Key: "producer_byte_rate", Value: 10}, quotaOp{Key: "consumer_byte_rate", Value: 20}
	results := f.alterQuotas(false,
		quotaEntry("user=bob", produce, quotaOp{Key: "unknown", Value: 1}, fetch),
		quotaEntry("user=alice client-id=app", produce, fetch))
	if len(results) != 2 || kafka.ErrorCode(results[0].ErrorCode) != kafka.ErrInvalidRequest || results[1].ErrorCode != 0 {
		t.Fatalf("got %+v, want INVALID_REQUEST and a success", results)
	}
	results = f.alterQuotas(false, quotaEntry("client-id=app user=alice", quotaOp{Key: produce.Key, Remove: true}, quotaOp{Key: "request_percentage", Remove: true}))
	if want := []string{"client-id=app user=alice consumer_byte_rate 20"}; results[0].ErrorCode != 0 || !slices.Equal(f.storedQuotas(), want) {
		t.Errorf("got %v and stored %q, want %q", kafka.ErrorCode(results[0].ErrorCode), f.storedQuotas(), want)
	}
}

func TestQuotaKeyGivenTwice(t *testing.T) {
	f := newFixture(t)
	results := f.alterQuotas(false, quotaEntry("user=bob", quotaOp{Key: "producer_byte_rate", Remove: true}, quotaOp{Key: "producer_byte_rate", Value: 10}))
	if code := kafka.ErrorCode(results[0].ErrorCode); code != kafka.ErrInvalidRequest || len(f.storedQuotas()) > 0 {
		t.Errorf("got %v and stored %q, want INVALID_REQUEST and nothing", code, f.storedQuotas())
	}
}
