package api

import (
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/policy/quota"
	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/broker/request/internal/errorresponse"
	"github.com/moldau/moldau/broker/request/server"
)

// Quorum is the interface to the controller in this process.
type Quorum interface {
	// DispatchFor submits a request. by is the client whose quota is charged for the changes, or
	// nil. reply is called exactly once and must not block. DispatchFor returns false if the key is
	// not supported.
	DispatchFor(by *quota.Payer, req kmsg.Request, reply func(kmsg.Response)) bool
	// Gone reports that the connection of a broker's session has closed.
	Gone(broker int32, epoch int64)
	// Fence stops the controller if its log precedes the recovery in a term, and reports whether it does.
	Fence(recovery uint64) bool
}

// ControllerHandler serves the controller listener. It implements server.Handler.
type ControllerHandler struct {
	node      NodeConfig
	clusterID string
	guard     *guard
	gate      gate
	rules     *ruleTable
	quorum    Quorum
	image     func() *metaimage.Image
	access    *access.Access
	logins    *access.Logins

	mu    sync.Mutex
	conns map[session]*server.Conn // the connection of each session's latest heartbeat
}

// NewController returns a ControllerHandler.
func NewController(
	node NodeConfig, clusterID string, q Quorum, image func() *metaimage.Image,
	access *access.Access, logins *access.Logins,
) *ControllerHandler {
	return &ControllerHandler{
		node: node, clusterID: clusterID, guard: newGuard(),
		rules: controllerRules(), quorum: q, image: image, access: access, logins: logins, conns: map[session]*server.Conn{},
	}
}

// session identifies the broker incarnation that sends heartbeats on a connection.
type session struct {
	broker int32
	epoch  int64
}

// Gone implements server.Handler. It ignores the connection if the broker has since moved to
// another connection.
func (h *ControllerHandler) Gone(c *server.Conn) {
	s, ok := c.State.(session)
	if !ok {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.conns[s] == c {
		delete(h.conns, s)
		h.quorum.Gone(s.broker, s.epoch)
	}
}

// recordHeartbeat records the connection that a broker incarnation uses.
func (h *ControllerHandler) recordHeartbeat(c *server.Conn, s session) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if before, ok := c.State.(session); ok && before != s && h.conns[before] == c {
		delete(h.conns, before)
	}
	c.State, h.conns[s] = s, c
}

// LimitsConcurrency implements server.Handler.
func (h *ControllerHandler) LimitsConcurrency(key int16) bool { return h.rules.turn(key) }

// Serve implements server.Handler.
func (h *ControllerHandler) Serve(req *server.Request) (server.Body, bool, error) {
	if h.rules.find(req.Key, req.Version) == nil {
		if req.Key == keyAPIVersions {
			return h.rules.unsupported(), false, nil
		}
		return nil, false, server.Refused{Text: fmt.Sprintf("%s v%d is not supported on controller listeners", kmsg.NameForKey(req.Key), req.Version)}
	}
	if body, taken, err := h.logins.Gate(h.guard, req); taken || err != nil {
		return body, false, err
	}
	decoded, n, err := decode(h.guard, &h.gate, req)
	if err != nil {
		return nil, false, err
	}
	defer h.gate.leave(n)
	may := h.access.OfConn(req.Conn, h.image)
	payer := &quota.Payer{User: req.Conn.Principal.Name, ClientID: string(req.ClientID)}
	if may.MayCluster(acl.ClusterAction) {
		may.Exempt() // a broker, which could forward a request for any principal
		if h.fromBroker(req) && !changesToken(req.Key) {
			payer = nil
		}
		if string(req.ClientID) == kafka.BrokerClientID { // the broker has already audited its clients' requests
			may.SkipAudit()
		}
	}
	h.prepareAudit(&may, req.Key)
	resp := h.serveAuthorized(req, &may, payer, decoded)
	if resp == nil {
		return nil, false, errControllerGone
	}
	access.ApplyThrottle(req.Conn, resp)
	resp.SetVersion(req.Version)
	return resp, false, nil
}

// prepareAudit ensures that the audit entry of a change names its resources. Authorization checks
// record the resources, so they must run even for a caller that is allowed everything.
func (h *ControllerHandler) prepareAudit(may *access.Permissions, key int16) {
	if may.Audited() { // discard the check for whether the caller is a broker
		may.RestartAudit(h.access.Enabled() && h.rules.byKey[key].changes())
	}
}

// fromBroker reports whether a request from a caller that may act as a broker is the broker's own
// request. Without an authorizer every caller may act as a broker, so the client ID decides. A
// caller that forges the client ID could equally send an envelope with another principal.
func (h *ControllerHandler) fromBroker(req *server.Request) bool {
	return req.Conn.Trusted || h.access.Enabled() || string(req.ClientID) == kafka.BrokerClientID
}

// serveAuthorized authorizes a request and handles the permitted parts. It returns nil if the
// connection has closed.
func (h *ControllerHandler) serveAuthorized(req *server.Request, may *access.Permissions, by *quota.Payer, r kmsg.Request) kmsg.Response {
	var v access.Decision
	rule := h.rules.byKey[r.Key()]
	if rule.authorize != nil && !may.All() {
		if v = rule.authorize(may, r); v.Denial != nil {
			may.AuditDeniedOnce(r.Key())
			return v.Denial
		}
	}
	resp := h.handle(req, may, by, r)
	if rule.changes() && resp != nil {
		may.AuditChange(r, resp)
	}
	if resp != nil && v.Amend != nil {
		v.Amend(resp)
	}
	return resp
}

func (h *ControllerHandler) handle(req *server.Request, may *access.Permissions, by *quota.Payer, decoded kmsg.Request) kmsg.Response {
	switch r := decoded.(type) {
	case *kmsg.ApiVersionsRequest:
		resp := h.apiVersions(r)
		h.exchangeHistory(req.Conn, may, r, resp)
		return resp
	case *kmsg.EnvelopeRequest:
		if access.UsesToken(req.Conn) { // an envelope could create further tokens
			return errorresponse.New(r, kafka.ErrClusterAuthorizationFailed, "")
		}
		return h.handleEnvelope(req, r)
	case *kmsg.DescribeACLsRequest:
		return describeACLs(h.access, h.image(), r)
	case *kmsg.DescribeConfigsRequest:
		return h.node.describeAll(h.image(), r, h.node.describeResource)
	case *kmsg.DescribeUserSCRAMCredentialsRequest:
		return describeScram(h.image(), r)
	case *kmsg.IncrementalAlterConfigsRequest:
		submit := func(rest kmsg.Request) kmsg.Response { return h.dispatch(req, by, rest) }
		return splitAlter(r, h.node.loggerChanges(r), submit)
	case *kmsg.CreateACLsRequest, *kmsg.DeleteACLsRequest:
		if !h.access.Enabled() {
			return errorresponse.New(r, kafka.ErrSecurityDisabled, noAuthorizer)
		}
	case *kmsg.DescribeDelegationTokenRequest:
		if req.Key == keyEnvelope { // brokers describe tokens themselves
			return errorresponse.New(r, kafka.ErrInvalidRequest, "")
		}
		own := h.access.OfConn(req.Conn, h.image) // ClusterAction does not allow reading the HMACs
		return h.logins.DescribeTokens(req.Conn, &own, h.image(), r)
	case *kmsg.CreateDelegationTokenRequest, *kmsg.RenewDelegationTokenRequest, *kmsg.ExpireDelegationTokenRequest:
		if req.Key != keyEnvelope { // otherwise the broker has authorized the request
			own := h.access.OfConn(req.Conn, h.image)
			submit := func() kmsg.Response { return h.dispatch(req, by, r) }
			return h.logins.ChangeToken(req.Conn, &own, h.image(), r, submit)
		}
	case *kmsg.BrokerHeartbeatRequest:
		h.recordHeartbeat(req.Conn, session{r.BrokerID, r.BrokerEpoch})
	}
	resp := h.dispatch(req, by, decoded)
	if r, ok := resp.(*kmsg.DescribeClusterResponse); ok && r.ErrorCode == 0 && decoded.(*kmsg.DescribeClusterRequest).IncludeClusterAuthorizedOperations {
		r.ClusterAuthorizedOperations = may.ClusterOperations()
	}
	return resp
}

var errControllerGone = errors.New("the connection closed while a request was waiting for the controller")

// dispatch sends a request to the quorum and waits for the response.
func (h *ControllerHandler) dispatch(req *server.Request, by *quota.Payer, decoded kmsg.Request) kmsg.Response {
	reply := make(chan kmsg.Response, 1)
	held := req.Frame.Slice(nil) // the request's tags point into the frame, and the connection may close before the quorum reads them
	if !h.quorum.DispatchFor(by, decoded, func(r kmsg.Response) { held.Release(); reply <- r }) {
		held.Release()
		return errorresponse.New(decoded, kafka.ErrUnsupportedVersion, "the controller does not support this request")
	}
	if req.Key == keyFetch { // the fetch waits for new metadata
		req.Release()
	}
	defer req.Waited(req.Now())
	select {
	case resp := <-reply:
		return resp
	case <-req.Conn.Closed():
		return nil
	}
}

func (h *ControllerHandler) apiVersions(r *kmsg.ApiVersionsRequest) *kmsg.ApiVersionsResponse {
	resp := kmsg.NewPtrApiVersionsResponse()
	code := bootstrapCheck(r, h.clusterID, h.node.NodeID)
	if r.Version >= 5 && r.ClusterID != nil && *r.ClusterID != "" && *r.ClusterID != h.clusterID {
		code = kafka.ErrRebootstrapRequired // nodes use this to check the cluster ID, and may not know the node ID
	}
	if code != kafka.ErrNone {
		resp.ErrorCode = int16(code)
		return resp
	}
	resp.ApiKeys = h.rules.apiKeys()
	h.rules.addFeatures(r, resp, h.image())
	return resp
}
