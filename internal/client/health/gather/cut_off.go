package gather

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/client/health"
	"github.com/moldau/moldau/internal/client/kafkaclient/healthclient"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// fencedTimeout limits the request to a fenced broker, whose host is usually down.
const fencedTimeout = time.Second

// host requests the short report of a broker. It returns nil after any failure, which other steps report.
func (g *gatherer) host(ctx context.Context, from kmsg.Requestor) (report *healthapi.Node) {
	if g.Restricted {
		return nil
	}
	err := g.within(ctx, func(ctx context.Context) (err error) {
		report, err = healthclient.Host(ctx, from)
		return err
	})
	if err != nil {
		return nil
	}
	return report
}

// clientAt returns a client that connects like g.Client, with an address as its only seed. The caller must
// close it. It omits g.Client's hooks: a stale broker can reject a new password, and the console would then
// sign the user out.
func (g *gatherer) clientAt(address string) (*kgo.Client, error) {
	dial, _ := g.Client.OptValue(kgo.Dialer).(func(context.Context, string, string) (net.Conn, error))
	logins, _ := g.Client.OptValue(kgo.SASL).([]sasl.Mechanism)
	name, _ := g.Client.OptValue(kgo.ClientID).(string)
	return kgo.NewClient(kgo.SeedBrokers(address), kgo.Dialer(dial), kgo.SASL(logins...), kgo.ClientID(name), kgo.DisableClientMetrics())
}

// fenced finds out whether a fenced broker is running and cut off. Metadata responses omit such a broker,
// so g.Client cannot address it.
func (g *gatherer) fenced(ctx context.Context, b *health.Broker) {
	client, err := g.clientAt(b.Address)
	if err != nil {
		return
	}
	defer client.Close()
	ctx, cancel := timeout.Context(ctx, g.Clock, fencedTimeout)
	defer cancel()
	if report := g.host(ctx, client.SeedBrokers()[0]); report != nil && report.ID == b.ID && report.Host.CutOff {
		b.Host = report.Host
	}
}

// bypassCutOff returns a client of another broker if the entry is cut off, because the entry's metadata is
// stale and names no leaders. It returns nil if the entry is the best source. The caller must close the client.
func (g *gatherer) bypassCutOff(ctx context.Context) (other *kgo.Client) {
	if report := g.host(ctx, g.entry); report == nil || !report.Host.CutOff {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var all sync.WaitGroup
	var first sync.Once
	for _, b := range g.facts.Brokers {
		all.Go(func() {
			client, err := g.clientAt(b.Address)
			if err != nil {
				return
			}
			chosen := false
			if report := g.host(ctx, client.SeedBrokers()[0]); report != nil && !report.Host.CutOff {
				first.Do(func() { chosen = true })
			}
			if !chosen {
				client.Close()
				return
			}
			other = client
			cancel()
		})
	}
	all.Wait()
	return other
}
