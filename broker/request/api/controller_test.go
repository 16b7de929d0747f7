package api

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/historyid"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/policy/quota"
	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/broker/request/server"
)

// fakeQuorum is a Quorum that records the sessions whose connections closed.
type fakeQuorum struct{ gone []session }

func (*fakeQuorum) DispatchFor(*quota.Payer, kmsg.Request, func(kmsg.Response)) bool { return false }
func (q *fakeQuorum) Gone(broker int32, epoch int64)                                 { q.gone = append(q.gone, session{broker, epoch}) }

func (*fakeQuorum) Fence(uint64) bool { return false }

// A broker that has reconnected is not reported as gone when its old connection closes.
func TestBrokerIsGoneWithItsNewestConnection(t *testing.T) {
	q := &fakeQuorum{}
	h := NewController(NodeConfig{NodeID: 1}, "c", q, nil, nil, nil)
	old, next := &server.Conn{}, &server.Conn{}
	h.recordHeartbeat(old, session{2, 7})
	h.recordHeartbeat(next, session{2, 7})
	h.Gone(old)
	if len(q.gone) != 0 {
		t.Fatalf("gone: %v", q.gone)
	}
	h.recordHeartbeat(next, session{2, 8})
	h.Gone(next)
	if !slices.Equal(q.gone, []session{{2, 8}}) || len(h.conns) != 0 {
		t.Errorf("gone: %v, %d are left", q.gone, len(h.conns))
	}
}

// A broker's own requests, such as creating the offsets topic, are not charged to any client quota.
// This holds even without an authorizer, when every caller may act as a broker.
func TestBrokersPayNoQuota(t *testing.T) {
	for _, c := range []struct {
		client              string
		trusted, authorizes bool
		want                bool
	}{
		{client: kafka.BrokerClientID, want: true}, {client: "admin"}, {client: "admin", trusted: true, want: true}, {client: "other", authorizes: true, want: true},
	} {
		rights := access.New(access.Config{Authorize: c.authorizes})
		h := NewController(NodeConfig{NodeID: 1}, "c", &fakeQuorum{}, nil, rights, nil)
		if got := h.fromBroker(&server.Request{Conn: &server.Conn{Trusted: c.trusted}, ClientID: []byte(c.client)}); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

type fencedQuorum struct {
	fakeQuorum
	term uint64
}

func (q *fencedQuorum) Fence(term uint64) bool {
	q.term = term
	return true
}

// Only an authenticated node of the same cluster can stop a controller with its history ID.
func TestOnlyNodesFenceAController(t *testing.T) {
	for name, c := range map[string]struct {
		conn      *server.Conn
		authorize bool
		cluster   string
		want      uint64
	}{
		"node":            {conn: &server.Conn{}, cluster: "c", want: 7},
		"trusted node":    {conn: &server.Conn{Trusted: true}, authorize: true, cluster: "c", want: 7},
		"unauthenticated": {conn: &server.Conn{Unproven: true}, cluster: "c"},
		"unauthorized":    {conn: &server.Conn{}, authorize: true, cluster: "c"},
		"other cluster":   {conn: &server.Conn{}, cluster: "d"},
	} {
		q := &fencedQuorum{}
		image := func() *metaimage.Image { return metaimage.New("c") }
		h := NewController(NodeConfig{NodeID: 1}, "c", q, image, access.New(access.Config{Authorize: c.authorize}), nil)
		req := &kmsg.ApiVersionsRequest{Version: 5, ClusterID: &c.cluster}
		historyid.ID{Term: 7, Random: 1}.SetOn(&req.UnknownTags)
		may := h.access.OfConn(c.conn, image)
		h.exchangeHistory(c.conn, &may, req, &kmsg.ApiVersionsResponse{})
		if q.term != c.want {
			t.Errorf("%s: fenced with term %d, want %d", name, q.term, c.want)
		}
	}
}
