package api

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/coordinator/share/leader"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/broker/partition/relay"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/remote/tier"
	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/broker/request/internal/errorresponse"
	"github.com/moldau/moldau/broker/request/internal/fetchsession"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/broker/request/validation"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/responsemem"
	"github.com/moldau/moldau/broker/storage/seal"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/life"
	"github.com/moldau/moldau/internal/base/reuse"
	"github.com/moldau/moldau/internal/protocol/healthapi"
	"github.com/moldau/moldau/internal/protocol/operation"
	"github.com/moldau/moldau/internal/protocol/repairapi"
	"github.com/moldau/moldau/internal/protocol/storeapi"
)

// Controllers is the broker's client for the active controller.
type Controllers interface {
	// Forward sends an administrative request and returns the response. It waits for the request's
	// timeout, but no longer than request.timeout.ms. An error means that no controller responded,
	// and wraps the error code for the client.
	Forward(req kmsg.Request) (kmsg.Response, error)
	// NextProducerID returns a producer ID that has never been assigned. It waits briefly if none
	// is available.
	NextProducerID() (int64, error)
}

// Config configures a Handler. All fields are required unless noted otherwise.
type Config struct {
	// Unfinalized reports whether the broker has not completed a switch from Kafka's controllers. It may be nil.
	Unfinalized func() bool
	NodeID      int32
	ClusterID   string
	Settings    *config.Broker
	Clock       clock.Clock
	Entropy     clock.Entropy
	Events      event.Sink
	Manager     *shard.Manager
	Controllers Controllers
	Dirs        []*logdir.Dir
	// RequestBytes and RecordBytes are the node's memory for requests, and for the records of responses.
	// SessionBytes is the memory for fetch sessions. Zero selects the setting or the default.
	RequestBytes, RecordBytes, SessionBytes int64
	// BatchBytes sizes the pools for decompressed and recompressed batches. Zero sets no limit.
	BatchBytes int64
	// Produced and Stored limit the decompression of one large batch.
	Produced, Stored batch.Limits
	// Layers returns the configuration layers of a topic in an image, or those of the broker if
	// topic is empty.
	Layers func(img *metaimage.Image, topic string) config.Layers
	// Synced waits until the currently committed metadata has been applied, so that a client can
	// read its own changes.
	Synced func()
	// CatchUp is like Synced, with a short timeout. It reports whether the active controller
	// responded and its committed metadata was applied in time.
	CatchUp func() bool
	// Leaders reports pending changes of leadership. If it is nil, requests use only the served
	// image.
	Leaders Leaders
	// Isolation reports whether the broker is cut off from the cluster. If it is nil, the broker never is.
	Isolation Isolation
	// ArrivalMax is the lag below which Throttle does not delay a follower (see quota.Arrival).
	ArrivalMax time.Duration
	// Coordinators are the supported coordinator kinds.
	Coordinators coord.Kinds
	// ProducerEpochLast is the highest epoch that is assigned to a producer (see txn.Config), or 0
	// for Kafka's limit. A transaction that ends in this epoch needs a new producer ID.
	ProducerEpochLast int16
	// Access authorizes requests. If it is nil, all requests are allowed.
	Access *access.Access
	// Logins authenticates clients. If it is nil, no listener requires SASL.
	Logins *access.Logins
	// Tenants tracks the tenants' usage. If it is nil, the Handler tracks only its own connections.
	Tenants *access.Tenants
	// Keys holds the node's encryption keys. It may be nil.
	Keys *seal.Keys
	// Encryption manages the keys for clients. If it is nil, those requests fail.
	Encryption Encryption
	// Tier reads from the object store. It may be nil if no partition is tiered.
	Tier *tier.Service
	// Relay sends records to followers through the object store. It is nil if the broker has no rack.
	Relay *relay.Service
	// LogLevel is the minimum level of the node's log. Clients can change it.
	LogLevel *slog.LevelVar
	// Throttle limits replication to followers that are not in the ISR. If it is nil, replication
	// is not throttled.
	Throttle Throttle
	// Send sends a request to a broker without blocking. done receives the response, or nil.
	Send func(to int32, req kmsg.Request, done func(kmsg.Response))
	// Backup handles an authorized backup request.
	Backup func(op operation.Op, body []byte) (any, error)
	// ReplaceStore handles an authorized replacement.
	ReplaceStore func(storeapi.Replace) (storeapi.Replacement, error)
	// Diagnose handles an authorized health request. If it is nil, such requests are not supported.
	Diagnose func(healthapi.Request) ([]byte, error)
	// Repair handles an authorized repair request. If it is nil, such requests are not supported.
	Repair func(repairapi.Request) (*repairapi.Response, error)
	// Validation checks records against their schemas. It may be nil if no topic has a schema policy.
	Validation *validation.Service
	// Stop is closed when the node shuts down. It may be nil.
	Stop <-chan struct{}
	// Life cancels waiting requests when the node stops. If it is nil, they are never canceled.
	Life *life.Life
}

// Throttle limits the rate of replication to followers.
type Throttle interface {
	// Owes returns how long a follower must wait before it gets more data from a partition.
	Owes(id kafka.TopicPartition, follower int32) time.Duration
	// Took records the bytes that were sent to a follower.
	Took(id kafka.TopicPartition, follower int32, bytes int)
}

// Handler serves the broker's listeners. It implements server.Handler.
type Handler struct {
	cfg      Config
	guard    *guard
	rules    *ruleTable
	quotas   *access.Quotas
	tenants  access.TenantLimiter
	sessions *fetchsession.Cache
	// followers have their own sessions, which last as long as their connections.
	followers *fetchsession.Followers
	stats     Stats
	// creating holds a token for each coordinator kind, so that only one request at a time creates
	// the internal topic. The token's value is the reason why the previous attempt failed. It is
	// not a mutex because it is held while waiting for the controller.
	creating map[*coord.Kind]chan string
	gate     gate // for clients
	// followerGate admits fetches from followers. They must never wait for clients, because
	// admitted client requests may be waiting for replication.
	followerGate gate
	unpack       *decompressors
	// budgets has an entry for each log directory.
	budgets      map[*logdir.Dir]*dirBudgets
	produceCalls reuse.Pool[produceCall]
	reports      reuse.Pool[kafka.DurableReport]
	shardReports reuse.Pool[shard.DurableReports]

	shares *leader.Service
	// fetchMemory holds the batches that are examined or copied for consumers.
	fetchMemory responsemem.Pool

	wanted        wantedTopics
	confirmations confirmations
	clientMetrics clientMetrics

	servesConsumerGroups bool
}

// New returns a Handler.
func New(cfg Config) *Handler {
	if cfg.Tenants == nil {
		cfg.Tenants = &access.Tenants{}
	}
	cfg.BatchBytes = cmp.Or(cfg.BatchBytes, math.MaxInt64)
	budgets := make(map[*logdir.Dir]*dirBudgets, len(cfg.Dirs))
	for _, d := range cfg.Dirs {
		requestBytes := cmp.Or(cfg.RequestBytes, cfg.Settings.RequestMemoryBytes)
		budgets[d] = newDirBudgets(requestBytes, cfg.BatchBytes/int64(len(cfg.Dirs)))
	}
	h := &Handler{
		cfg: cfg, servesConsumerGroups: servesConsumerGroups(cfg.Settings), guard: newGuard(), rules: brokerRules(),
		quotas: access.NewQuotas(cfg.Clock, cfg.Manager.Image),
		tenants: access.TenantLimiter{
			Tenants: cfg.Tenants, Access: cfg.Access, Clock: cfg.Clock, Image: cfg.Manager.Image,
		},
		sessions: fetchsession.NewCache(cfg.Settings.FetchSessionSlots, cfg.SessionBytes, cfg.Clock, cfg.Entropy),
		followers: fetchsession.NewFollowers(fetchsession.FollowersConfig{
			Clock: cfg.Clock, Entropy: cfg.Entropy, PartitionsMax: requestElementsMax,
			Throttle: cfg.Throttle, ArrivalMax: cfg.ArrivalMax,
		}),
		unpack: newDecompressors(cfg.BatchBytes, cfg.Produced, cfg.Stored), budgets: budgets,
		creating: make(map[*coord.Kind]chan string), wanted: newWantedTopics(),
		confirmations: confirmations{wake: make(chan struct{}, 1)},
	}
	h.rules.mixed = cfg.Settings.Mixed
	h.fetchMemory.SetSize(cfg.RecordBytes)
	h.shares = newShares(h)
	for _, k := range cfg.Coordinators {
		h.creating[k] = make(chan string, 1)
		h.creating[k] <- ""
	}
	return h
}

// Serve implements server.Handler.
func (h *Handler) Serve(req *server.Request) (server.Body, bool, error) {
	if req.Key == kafka.KeyDurableReport && !req.Conn.Unproven {
		return nil, false, h.durableReport(req)
	}
	if describesMetadata(req.Key) && h.stopping() {
		return nil, false, errStopping
	}
	rule := h.rules.find(req.Key, req.Version)
	if rule == nil {
		return h.unsupportedRequest(req)
	}
	body, taken, err := h.cfg.Logins.Gate(h.guard, req)
	if err == nil {
		err = h.tenants.AdmitMember(req)
	}
	if taken || err != nil {
		return body, false, err
	}
	return rule.serve(h, req)
}

// LimitsConcurrency implements server.Handler.
func (h *Handler) LimitsConcurrency(key int16) bool { return h.rules.turn(key) }

// decoded decodes a request and calls serve. If waits is true, the request waits for other clients,
// so it leaves the gate immediately.
func (h *Handler) decoded(req *server.Request, waits bool, serve func(kmsg.Request) kmsg.Response) (server.Body, bool, error) {
	r, n, err := decode(h.guard, &h.gate, req)
	if err != nil {
		return nil, false, err
	}
	if waits {
		h.gate.leave(n)
		n = 0
	}
	defer h.gate.leave(n)
	payer := h.quotas.PayerOf(req)
	begun := payer.Worked(req)
	resp := h.serveAuthorized(req, r, serve)
	if resp == nil {
		return nil, false, nil
	}
	if payer.Charged() && req.Key != keyAPIVersions {
		access.RaiseThrottle(resp, h.quotas.PayTime(payer, req, begun))
	}
	resp.SetVersion(req.Version)
	return resp, false, nil
}

// Gone implements server.Handler.
func (h *Handler) Gone(c *server.Conn) {
	h.tenants.ReleaseMember(c)
	h.shares.Disconnected(c)
	call, ok := c.State.(*fetchCall)
	switch {
	case !ok:
	case call.follower != nil:
		call.follower.onClose()
	default:
		h.fetchMemory.Clear() // only fetches trim it, and this may have been the last consumer
	}
}

// decode checks a request body against its layout, waits for the gate if the body has many
// elements, and decodes it. The caller must pass n to admit.leave.
func decode(g *guard, admit *gate, req *server.Request) (r kmsg.Request, n int, err error) {
	elements, err := g.check(req.Key, req.Version, req.Body)
	if err != nil {
		return nil, 0, malformed(req, err)
	}
	n, open := admit.enter(elements, req.Conn.Closed())
	if !open {
		return nil, 0, errGoneWaiting
	}
	r = kmsg.RequestForKey(req.Key)
	r.SetVersion(req.Version)
	if err := r.ReadFrom(req.Body); err != nil {
		admit.leave(n)
		return nil, 0, malformed(req, err)
	}
	return r, n, nil
}

// serveAuthorized authorizes a request and handles the permitted parts.
func (h *Handler) serveAuthorized(req *server.Request, r kmsg.Request, serve func(kmsg.Request) kmsg.Response) kmsg.Response {
	rule := h.rules.byKey[req.Key]
	may := h.accessFor(req)
	var v access.Decision
	if !may.All() && rule.authorize != nil {
		if v = rule.authorize(&may, r); v.Denial != nil {
			may.AuditDeniedOnce(req.Key)
			return v.Denial
		}
	}
	resp := serve(r)
	if rule.changes() {
		may.AuditChange(r, resp)
	}
	if resp != nil && v.Amend != nil {
		v.Amend(resp)
	}
	return resp
}

// accessFor returns the client's current permissions.
func (h *Handler) accessFor(req *server.Request) access.Permissions {
	return h.cfg.Access.OfConn(req.Conn, h.cfg.Manager.Image)
}

// malformed returns the error that closes a connection whose request cannot be decoded.
func malformed(req *server.Request, err error) error {
	return server.Refused{Text: fmt.Sprintf("%s v%d: %v", kmsg.NameForKey(req.Key), req.Version, err)}
}

// unsupportedRequest handles an unsupported key or version. For ApiVersions it returns a version 0
// response, so that the client can retry with a lower version. Any other request closes the
// connection.
func (h *Handler) unsupportedRequest(req *server.Request) (server.Body, bool, error) {
	if req.Key == keyAPIVersions {
		return h.rules.unsupported(), false, nil
	}
	return nil, false, server.Refused{Text: fmt.Sprintf("%s v%d is not supported", kmsg.NameForKey(req.Key), req.Version)}
}

// forwarded returns the serveFunc for requests that the active controller handles.
func forwarded() serveFunc { return on((*Handler).forwardFor) }

// forwardFor sends a client's administrative request to the active controller.
func (h *Handler) forwardFor(req *server.Request, r kmsg.Request) kmsg.Response {
	defer req.Waited(req.Now())
	img := h.cfg.Manager.Image()
	wanted := h.cfg.Settings.Mixed || h.cfg.Access.Enabled() || h.quotas.LimitsOf(img).Mutations() ||
		changesToken(r.Key())
	if !wanted {
		return h.forward(r)
	}
	resp, err := h.cfg.Controllers.Forward(envelope(r, req.Conn.Caller(), string(req.ClientID)))
	if err == nil {
		resp, err = unwrapEnvelope(r, resp.(*kmsg.EnvelopeResponse))
	}
	if err == nil {
		access.ApplyThrottle(req.Conn, resp)
	}
	return h.forwardDone(r, resp, err)
}

// forward sends one of this broker's own requests to the active controller.
func (h *Handler) forward(r kmsg.Request) kmsg.Response {
	resp, err := h.cfg.Controllers.Forward(r)
	return h.forwardDone(r, resp, err)
}

// forwardDone waits until this broker has applied the changes of a forwarded request.
func (h *Handler) forwardDone(r kmsg.Request, resp kmsg.Response, err error) kmsg.Response {
	if err != nil {
		return errorresponse.New(r, codeOf(err, kafka.ErrNotController), err.Error())
	}
	h.cfg.Synced()
	return resp
}

// codeOf returns the error code that err wraps, or otherwise if there is none.
func codeOf(err error, otherwise kafka.ErrorCode) kafka.ErrorCode {
	errors.As(err, &otherwise)
	return otherwise
}

// topicHandle returns the replica of a partition, or an error code if this broker has none.
func (h *Handler) topicHandle(t *metaimage.Topic, partition int32) (*shard.Handle, kafka.ErrorCode) {
	p := t.Partition(partition)
	if p == nil {
		return nil, kafka.ErrUnknownTopicOrPartition
	}
	id := kafka.TopicPartition{Topic: t.ID, Partition: partition}
	hd := h.cfg.Manager.Find(id)
	switch {
	case hd != nil:
		return hd, kafka.ErrNone
	case p.DirectoryOf(h.cfg.NodeID) == kafka.DirUnassigned, h.cfg.Manager.Leaves(id): // no replica, or a new one that waits for its directory
		return nil, kafka.ErrNotLeaderOrFollower
	}
	return nil, kafka.ErrKafkaStorageError
}

// millis converts a protocol timeout to a Duration. A negative timeout becomes zero.
func millis(ms int32) time.Duration { return time.Duration(max(ms, 0)) * time.Millisecond }

func ptr[T any](v T) *T { return &v }

func deref(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
