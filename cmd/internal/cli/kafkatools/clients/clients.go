// Package clients creates the producers and consumers of Kafka's data tools from Java client
// properties.
//
// It applies the properties that franz-go has an equivalent for. It ignores those that only tune
// Java's buffers and metrics, and rejects those that select Java code.
package clients

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/internal/base/sleep"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
	"github.com/moldau/moldau/internal/security/mskiam"
)

const (
	// closeTimeout limits the requests that a client sends while it shuts down.
	closeTimeout = 30 * time.Second
	// retryBackoff is the pause between attempts to reach the cluster or a topic.
	retryBackoff = 100 * time.Millisecond
	// warnInterval is the shortest time between two identical warnings.
	warnInterval = 10 * time.Second
)

// CommandProperty returns the option --command-property.
func CommandProperty() options.Option {
	return options.String("command-property", "NAME=VALUE", "a client property, which overrides --command-config").Repeated()
}

// Load returns the properties of a file, which may be "", overridden by NAME=VALUE arguments.
func Load(file string, args []string) (tool.Properties, error) {
	p, err := tool.LoadProperties(file)
	if err != nil {
		return nil, err
	}
	for _, arg := range args {
		name, value, _ := strings.Cut(arg, "=")
		p[name] = value
	}
	return p, nil
}

// SetDefault sets a property unless it is set already.
func SetDefault(p tool.Properties, name, value string) {
	if _, ok := p[name]; !ok {
		p[name] = value
	}
}

// ExactlyOne returns a usage error unless exactly one of two options is present.
func ExactlyOne(c *tool.Call, a, b string) error {
	return options.Reject(c.Count(a, b) != 1, "Exactly one of the following arguments is required: [%s], [%s]", a, b)
}

// settings reads typed properties, and keeps the first error.
type settings struct {
	tool.Properties
	err error
}

func (s *settings) invalid(name, reason string) {
	s.err = cmp.Or(s.err, tool.Failf("Invalid value %s for configuration %s: %s", s.Properties[name], name, reason))
}

func (s *settings) number(name string, fallback int64) int64 {
	text, ok := s.Properties[name]
	if !ok {
		return fallback
	}
	n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	if err != nil || n < 0 {
		s.invalid(name, "must be a number of at least 0")
		return fallback
	}
	return n
}

// size returns a number of bytes within the limits of franz-go.
func (s *settings) size(name string, fallback, least int64) int32 {
	return int32(min(max(s.number(name, fallback), least), 1<<30-4096))
}

// millis returns a duration of at least least. A value that means "forever" becomes a year.
func (s *settings) millis(name string, fallback, least time.Duration) time.Duration {
	const year = 365 * 24 * time.Hour
	return max(time.Duration(min(s.number(name, fallback.Milliseconds()), year.Milliseconds()))*time.Millisecond, least)
}

// choice returns one of the allowed values, whose first is the default.
func (s *settings) choice(name string, allowed ...string) string {
	text, ok := s.Properties[name]
	if text = strings.ToLower(strings.TrimSpace(text)); ok && slices.Contains(allowed, text) {
		return text
	} else if ok {
		s.invalid(name, "String must be one of: "+strings.Join(allowed, ", "))
	}
	return allowed[0]
}

func (s *settings) enabled(name string, fallback bool) bool {
	return s.choice(name, strconv.FormatBool(fallback), strconv.FormatBool(!fallback)) == "true"
}

// ClassName returns a Java class name without its package, so that the names of all releases match.
func ClassName(class string) string { return class[strings.LastIndexAny(class, ".$")+1:] }

// open returns a client without connecting.
func open(c *tool.Call, s *settings, w *warner, opts ...kgo.Opt) (*kgo.Client, error) {
	if s.Properties["interceptor.classes"] != "" {
		return nil, errors.New("interceptor.classes is not supported, because it requires Java code")
	}
	backoff := s.millis("retry.backoff.ms", retryBackoff, time.Millisecond)
	opts = append(opts, kgo.ClientID(cmp.Or(s.Properties["client.id"], "moldau")), kgo.DisableClientMetrics(), kgo.WithHooks(w),
		kgo.MetadataMaxAge(min(s.millis("metadata.max.age.ms", 5*time.Minute, retryBackoff), time.Hour)),
		kgo.RetryBackoffFn(func(tries int) time.Duration {
			return retry.Between(backoff, max(backoff, time.Second)).Delay(tries - 1)
		}))
	seeds, err := tool.ParseSeeds(s.Properties["bootstrap.servers"])
	if err = cmp.Or(s.err, err); err != nil {
		return nil, err
	}
	connector, err := c.Connector(seeds, s.Properties, time.Minute)
	if err != nil {
		return nil, err
	}
	return connector.Open(seeds, opts...)
}

// reach waits until a broker responds. As in Kafka, a failure of TLS or authentication is final,
// except for the limit of Amazon MSK on the rate of logins.
func reach(ctx context.Context, client *kgo.Client, w *warner) error {
	for {
		err := client.Ping(ctx)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err == nil || (!adminclient.IsNetworkError(err) && !mskiam.Throttled(err)) {
			return Explain(err)
		}
		if errors.Is(err, io.EOF) || errors.As(err, new(*kgo.ErrFirstReadEOF)) {
			w.warnf("The bootstrap broker closed the connection. If it requires SASL or TLS, set security.protocol in --command-config.")
		}
		_ = sleep.For(ctx, retryBackoff)
	}
}

// Explain returns an error of franz-go with the name of the corresponding Java exception.
func Explain(err error) error {
	var code *kerr.Error
	switch {
	case err == nil || errors.As(err, new(*adminclient.Error)):
		return err
	case errors.As(err, &code) && err == error(code):
		return adminclient.CodeError(code.Code, nil)
	case code != nil:
		return &adminclient.Error{Code: code, Message: err.Error()}
	case errors.Is(err, kgo.ErrRecordTimeout):
		return &adminclient.Error{Code: kerr.RequestTimedOut, Message: err.Error()}
	}
	return admin.Cause(err)
}

// warner prints the problems that a client retries, so that a waiting tool shows the reason.
type warner struct {
	call *tool.Call
	mu   sync.Mutex
	last map[string]time.Time
}

func newWarner(c *tool.Call) *warner { return &warner{call: c, last: map[string]time.Time{}} }

func (w *warner) warnf(format string, args ...any) {
	text, now := fmt.Sprintf(format, args...), time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	if now.Sub(w.last[text]) >= warnInterval {
		w.last[text] = now
		w.call.Warnf("WARN %s", text)
	}
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (w *warner) OnBrokerConnect(b kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err != nil && !errors.Is(err, context.Canceled) && adminclient.IsNetworkError(err) {
		w.warnf("Connection to %s could not be established: %s", net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))), java.Describe(Explain(err)))
	}
}
