package security

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	login "github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/hosted"
	"github.com/moldau/moldau/sim/internal/world"
)

// ACLs creates and deletes users and changes their ACLs.
func ACLs() harness.Scenario {
	return harness.Scenario{
		Name: "acls", Libraries: true,
		About: "users, ACLs and delegation tokens are created and deleted while nodes are killed: an acknowledged change applies on every broker in service, and a denied write is never stored",
		Plan: harness.Preset(func(g *harness.Generator) {
			g.Topics, g.Faults = draws.ReplicatedTopics(g.Rand, 1, 3, 2), g.Swarm("kill", "kill-at", "stop", "power")
			// Without delays, all brokers apply a change before the client can probe them.
			g.Faults = g.Faults.With(draws.FrequentFaults(2*time.Second, "net-delay", "net-spikes", "disk-slow")...)
			g.AddClients(draws.WriterAndReader)
			Authorize(g, 50*time.Millisecond)
		}),
	}
}

// Authorize adds a listener with authentication, and a client that creates a user with ACLs after each pause.
func Authorize(g *harness.Generator, pause time.Duration) {
	for i := range g.Nodes {
		n := &g.Nodes[i]
		own := loginListener(n.ID)
		if n.Roles == world.BrokerOnly {
			own[0].Value, _, _ = strings.Cut(own[0].Value, ",CONTROLLER")
		}
		n.Own = append(n.Own, own...)
	}
	g.AddScript("acls", func(s *harness.Stage) { changeACLs(s, pause) })
}

// loginPort is the port of the authenticated listener. Clients of the other listeners are super
// users.
const loginPort = 9095

func loginListener(id int32) []config.Property {
	return []config.Property{
		{Name: "listeners", Value: fmt.Sprintf("PLAINTEXT://n%d:%d,LOGIN://n%d:%d,CONTROLLER://n%d:%d", id, world.ClientPort, id, loginPort, id, world.ControllerPort)},
		{Name: "listener.security.protocol.map", Value: "PLAINTEXT:PLAINTEXT,LOGIN:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"},
		{Name: "inter.broker.listener.name", Value: "PLAINTEXT"}, {Name: "sasl.enabled.mechanisms", Value: "PLAIN,SCRAM-SHA-256,OAUTHBEARER"},
		{Name: "moldau.sasl.oauthbearer.groups.claim.name", Value: "groups"},
		{Name: "delegation.token.secret.key", Value: "s"},
		{Name: "connection.failed.authentication.delay.ms", Value: "0"},
		{Name: "authorizer.class.name", Value: config.StandardAuthorizer}, {Name: "super.users", Value: "User:ANONYMOUS"},
	}
}

// changeACLs runs a client that changes users and ACLs until the run is over.
func changeACLs(s *harness.Stage, pause time.Duration) {
	r := &aclChanger{open: harness.Seeds(s), pause: pause, world: s.World, image: s.Image, nodes: map[string]int32{}, fenced: map[string]fencing{}}
	for _, n := range s.World.Nodes() {
		at := fmt.Sprintf("%s:%d", n.Host, loginPort)
		r.closed, r.nodes[at] = append(r.closed, at), n.ID
	}
	desk := s.World.AddHost("acls", r.run)
	harness.StartHosts(desk)
	<-s.Stop
	harness.StopHosts(s, 2*time.Minute, desk)
	s.World.Trace(desk.Name, fmt.Sprintf("%d responses after ACL changes, %d writes denied, %d records read", r.seen, len(r.denied), r.read))
	s.Leave(history.Leftover{What: "writes that were denied, or should have been, and are in the log", Count: r.landed})
	s.Leave(history.Leftover{What: "acknowledged changes of users and ACLs that a node had not applied", Count: r.late})
}

// aclChanger changes users and ACLs and verifies them on every node.
type aclChanger struct {
	open, closed []string // addresses without and with authentication
	on           world.Seams
	seen, late   int64
	pause        time.Duration // between two users

	// A change does not wait for a broker that is out of service. fenced describes each broker,
	// by address.
	image  func() *metaimage.Image
	nodes  map[string]int32 // by address with authentication
	fenced map[string]fencing
	// stale is set if one of them was running, so that a write may reach it.
	stale bool
	world *world.World

	denied       map[string]bool // by record value
	read, landed int64
}

// fencing records whether a broker was out of service at the acknowledgements before and after the latest change.
type fencing struct{ before, after bool }

// skipped reports whether the change may not have waited for the broker, which can return to service
// while the acknowledgement is on its way.
func (f fencing) skipped() bool { return f.before || f.after }

const (
	ruled     = "ruled"         // the topic that the ACLs refer to; it does not exist
	guarded   = "guarded"       // the topic to which users try to write
	ruledWait = 3 * time.Second // timeout for a response
	readWait  = time.Minute     // timeout for the final read, after faults have stopped
)

func (r *aclChanger) run(ctx context.Context, on world.Seams) error {
	r.on, r.denied = on, map[string]bool{}
	client := r.client(r.open)
	defer client.Close()
	admin := kadm.NewClient(client)
	r.until(ctx, func(ctx context.Context) error {
		made, err := admin.CreateTopic(ctx, 1, 3, nil, guarded)
		if errors.Is(made.Err, kerr.TopicAlreadyExists) {
			return nil
		}
		return err
	})
	for n := 0; ctx.Err() == nil; n++ {
		r.round(ctx, admin, fmt.Sprint("r", n))
		on.Clock.Sleep(r.pause, ctx.Done())
	}
	r.readAll(admin)
	return nil
}

// round gives a new user a password and ACLs, and then removes both. A retried request may still be
// in flight, so its effect is not checked after the removal.
func (r *aclChanger) round(ctx context.Context, admin *kadm.Client, user string) {
	right := func(op kadm.ACLOperation, topics ...string) *kadm.ACLBuilder {
		return kadm.NewACLs().Topics(topics...).ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:" + user).AllowHosts("*").Operations(op)
	}
	rule, write := right(kadm.OpDescribe, ruled, guarded), right(kadm.OpWrite, guarded)
	made := r.until(ctx, func(ctx context.Context) error {
		all, err := admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "s"}})
		return errors.Join(err, all.Error())
	})
	r.holds(ctx, user, "denied")
	allowed := r.allow(ctx, admin, rule)
	r.holds(ctx, user, "allowed")
	r.tokenRound(ctx, user)
	r.groupRound(ctx, admin, user)
	r.write(ctx, user, "before it may")
	writes := r.allow(ctx, admin, write)
	r.write(ctx, user, "")
	r.forbid(ctx, admin, write)
	if writes {
		r.write(ctx, user, "when it may no more")
	}
	r.forbid(ctx, admin, rule)
	if allowed {
		r.holds(ctx, user, "denied")
	}
	r.until(ctx, func(ctx context.Context) error {
		all, err := admin.AlterUserSCRAMs(ctx, []kadm.DeleteSCRAM{{User: user, Mechanism: kadm.ScramSha256}}, nil)
		if err = errors.Join(err, all.Error()); errors.Is(err, kerr.ResourceNotFound) {
			return nil // removed by the previous attempt
		}
		return err
	})
	if made {
		r.holds(ctx, user, "unknown")
	}
}

func (r *aclChanger) allow(ctx context.Context, admin *kadm.Client, rule *kadm.ACLBuilder) (once bool) {
	return r.until(ctx, func(ctx context.Context) error {
		all, err := admin.CreateACLs(ctx, rule)
		for _, one := range all {
			err = errors.Join(err, one.Err)
		}
		return err
	})
}

func (r *aclChanger) forbid(ctx context.Context, admin *kadm.Client, rule *kadm.ACLBuilder) {
	r.until(ctx, func(ctx context.Context) error {
		all, err := admin.DeleteACLs(ctx, rule)
		for _, one := range all {
			err = errors.Join(err, one.Err)
		}
		return err
	})
}

// write writes one record as a user, without retries. If the user is not authorized at that time,
// why gives the reason. A write without a response is not checked, because it may arrive when the
// user is authorized.
func (r *aclChanger) write(ctx context.Context, user, why string) {
	client := r.client(r.closed, kgo.SASL(password(user)), kgo.DisableIdempotentWrite(), kgo.RecordRetries(0), kgo.RecordDeliveryTimeout(ruledWait))
	defer client.Close()
	value := user + " " + why
	err := client.ProduceSync(ctx, &kgo.Record{Topic: guarded, Value: []byte(value)}).FirstErr()
	switch {
	case why != "" && (err == nil && !r.stale || errors.Is(err, kerr.TopicAuthorizationFailed)):
		r.denied[value] = true
	case why == "" && !r.stale && errors.Is(err, kerr.TopicAuthorizationFailed):
		r.late++
		r.on.Trace(user + " is authorized to write but was denied")
	}
}

// readAll searches the log for writes that were denied.
func (r *aclChanger) readAll(admin *kadm.Client) {
	ctx, cancel := timeout.Context(r.on.Life, r.on.Clock, readWait)
	defer cancel()
	client := r.client(r.open, kgo.ConsumeTopics(guarded), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	defer client.Close()
	end := int64(-1)
	r.until(ctx, func(ctx context.Context) error {
		ends, err := admin.ListEndOffsets(ctx, guarded)
		if one, ok := ends.Lookup(guarded, 0); ok && one.Err == nil {
			end = one.Offset
			return nil
		}
		return errors.Join(errors.New("no end"), err)
	})
	for r.read < end && ctx.Err() == nil {
		client.PollFetches(ctx).EachRecord(func(rec *kgo.Record) {
			r.read++
			if r.denied[string(rec.Value)] {
				r.landed++
				r.on.Trace(fmt.Sprintf("unauthorized write: %s, offset %d", rec.Value, rec.Offset))
			}
		})
	}
}

// until retries a change until it is acknowledged, and reports whether the first attempt succeeded.
func (r *aclChanger) until(ctx context.Context, change func(context.Context) error) (once bool) {
	for once = true; ctx.Err() == nil; once = false {
		if change(ctx) == nil {
			img := r.image()
			r.stale = false
			for _, at := range r.closed {
				r.fenced[at] = fencing{before: r.fenced[at].after, after: !img.Broker(r.nodes[at]).Available()}
				r.stale = r.stale || r.fenced[at].skipped() && r.world.Node(r.nodes[at]).Image() != nil
			}
			return once
		}
		r.on.Clock.Sleep(100*time.Millisecond, ctx.Done())
	}
	return false
}

// password returns the SASL mechanism with which a user authenticates.
func password(user string) sasl.Mechanism { return login.Auth{User: user, Pass: "s"}.AsMechanism() }

// holds checks a user's access on each node. It skips a node that does not respond.
func (r *aclChanger) holds(ctx context.Context, user, want string) {
	r.holdsFor(ctx, user, password(user), ruled, want)
}

// holdsFor is like holds, for any credential and topic.
func (r *aclChanger) holdsFor(ctx context.Context, user string, as sasl.Mechanism, topic, want string) {
	for _, at := range r.closed {
		if ctx.Err() != nil {
			return
		}
		r.compare(user, at, r.access(ctx, as, topic, at), want)
	}
}

// compare records a user's access on one node, unless the node did not respond or was out of service.
func (r *aclChanger) compare(user, at, got, want string) {
	if got == "" || r.fenced[at].skipped() {
		return
	}
	if r.seen++; got != want {
		r.late++
		r.on.Trace(fmt.Sprintf("%s is %s at %s, and should be %s", user, got, at, want))
	}
}

// access returns a user's access on one node, or "" if the node does not respond.
func (r *aclChanger) access(ctx context.Context, as sasl.Mechanism, name, at string) string {
	client := r.client([]string{at}, kgo.SASL(as))
	defer client.Close()
	resp, err := client.SeedBrokers()[0].Request(ctx, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}})
	switch {
	case errors.Is(err, kerr.SaslAuthenticationFailed), err != nil && strings.Contains(err.Error(), kerr.SaslAuthenticationFailed.Message):
		return "unknown"
	case err != nil:
		return ""
	case resp.(*kmsg.MetadataResponse).Topics[0].ErrorCode == kerr.TopicAuthorizationFailed.Code:
		return "denied"
	}
	return "allowed"
}

func (r *aclChanger) client(seeds []string, more ...kgo.Opt) *kgo.Client {
	return hosted.Client(r.on, seeds, append(more,
		kgo.RequestRetries(0), kgo.RetryTimeout(ruledWait), kgo.RequestTimeoutOverhead(ruledWait), kgo.MetadataMinAge(100*time.Millisecond))...)
}
