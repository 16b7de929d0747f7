package permission

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
)

// A wildcard or an unknown value in the table would match the wrong ACLs.
func TestEntriesAreConcrete(t *testing.T) {
	for key, list := range table {
		for _, p := range list {
			if p.Operation <= acl.All || p.Resource <= acl.AnyResource {
				t.Errorf("%s requires %v on %v", kmsg.Key(key).Name(), p.Operation, p.Resource)
			}
		}
	}
}

func TestRequired(t *testing.T) {
	for _, key := range []kmsg.Key{-1, kmsg.LeaderAndISR, kmsg.MaxKey + 1} {
		if _, known := Required(key); known {
			t.Errorf("key %d is known", key)
		}
	}
	if list, known := Required(kmsg.ApiVersions); !known || len(list) != 0 {
		t.Errorf("ApiVersions: got %v, %v; want no permissions", list, known)
	}
}

func TestOn(t *testing.T) {
	if op, ok := On(kmsg.OffsetDelete, acl.Topic); !ok || op != acl.Read {
		t.Errorf("OffsetDelete on a topic: got %v, %v; want Read", op, ok)
	}
	if op, ok := On(kmsg.Produce, acl.Group); ok {
		t.Errorf("Produce on a group: got %v, want no operation", op)
	}
}
