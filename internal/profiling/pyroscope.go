package profiling

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/grafana/pyroscope-go/upstream"
	"github.com/grafana/pyroscope-go/upstream/remote"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/protocol/healthapi"
	"github.com/moldau/moldau/internal/security/redact"
)

const (
	clusterTag = "cluster"
	// pushTimeout limits one push. finalPushTimeout limits how long the last pushes delay a shutdown.
	pushTimeout      = 30 * time.Second
	finalPushTimeout = 3 * time.Second
	// warningInterval is the shortest time between two warnings about failed pushes.
	warningInterval = 10 * time.Minute
	// samplesPerSecond is the fixed rate of Go's CPU profiler.
	samplesPerSecond = 100
)

// Pyroscope configures the pushes to a Pyroscope server.
type Pyroscope struct {
	URL                    string // empty disables the pushes
	Tenant, User, Password string
	// Application is the name of the application in Pyroscope.
	Application string
	// Tags holds elements of the form name=value. The last value of a name applies.
	Tags []string
}

var tagPattern = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_]*=[^{},=]+$`) })

// pusher sends windows to Pyroscope. Its queue is limited, and an unreachable server only causes warnings.
// A nil pusher sends nothing.
type pusher struct {
	application string
	remote      *remote.Remote

	mu   sync.Mutex
	tags map[string]string
}

func startPusher(c Pyroscope, clk clock.Clock, logger *slog.Logger) (*pusher, error) {
	if c.URL == "" {
		return nil, nil
	}
	if !strings.HasPrefix(c.URL, "http://") && !strings.HasPrefix(c.URL, "https://") {
		return nil, fmt.Errorf("invalid value %q for moldau.pyroscope.url: must be an http or https URL", redact.URL(c.URL))
	}
	if (c.User == "") != (c.Password == "") {
		return nil, errors.New("moldau.pyroscope.user and moldau.pyroscope.password must be set together")
	}
	p := &pusher{application: c.Application, tags: map[string]string{}}
	for _, tag := range c.Tags {
		if !tagPattern().MatchString(tag) {
			return nil, fmt.Errorf("invalid value %q for moldau.pyroscope.tags: must be name=value, with letters, digits and _ in the name", tag)
		}
		name, value, _ := strings.Cut(tag, "=")
		p.tags[name] = value
	}
	var err error
	p.remote, err = remote.NewRemote(remote.Config{
		Address: c.URL, TenantID: c.Tenant, BasicAuthUser: c.User, BasicAuthPassword: c.Password,
		Threads: 1, Logger: &pushLog{logger: logger, clock: clk},
		HTTPClient: httpclient.New(httpclient.Options{Timeout: pushTimeout}), // the library's client ignores the proxy
	})
	if err != nil {
		return nil, fmt.Errorf("push profiles to %s: %s", redact.URL(c.URL), redact.Text(err.Error()))
	}
	p.remote.Start()
	return p, nil
}

func (p *pusher) hasTag(name string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.tags[name] != ""
}

func (p *pusher) setTag(name, value string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if tagPattern().MatchString(name + "=" + value) {
		p.tags[name] = value
	}
}

// name returns the application with its tags, as in moldau{node=1}.
func (p *pusher) name() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	var tags []string
	for _, name := range slices.Sorted(maps.Keys(p.tags)) {
		tags = append(tags, name+"="+p.tags[name])
	}
	return p.application + "{" + strings.Join(tags, ",") + "}"
}

// push queues a window, with the parameters that Pyroscope's own profiler sends.
func (p *pusher) push(kind healthapi.ProfileKind, fromMs, toMs int64, profile []byte) {
	if p == nil {
		return
	}
	job := &upstream.UploadJob{
		Name: p.name(), StartTime: time.UnixMilli(fromMs), EndTime: time.UnixMilli(toMs),
		SpyName: "gospy", SampleRate: samplesPerSecond, Format: upstream.FormatPprof, Profile: profile,
	}
	if kind == healthapi.CPUProfile {
		job.Units, job.AggregationType = "samples", "sum"
	} else {
		job.SampleTypeConfig = map[string]*upstream.SampleType{
			"alloc_objects": {Units: "objects"}, "inuse_objects": {Units: "objects", Aggregation: "average"},
			"alloc_space": {Units: "bytes"}, "inuse_space": {Units: "bytes", Aggregation: "average"},
		}
	}
	p.remote.Upload(job)
}

func (p *pusher) stop(clk clock.Clock) {
	if p == nil {
		return
	}
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		p.remote.Flush()
		p.remote.Stop()
	}()
	clk.Sleep(finalPushTimeout, stopped)
}

// pushLog adapts a logger for Pyroscope's client.
type pushLog struct {
	logger *slog.Logger
	clock  clock.Clock

	mu       sync.Mutex
	warned   bool
	warnedAt clock.Mono
}

func (l *pushLog) Infof(format string, args ...any) { l.Debugf(format, args...) }
func (l *pushLog) Debugf(format string, args ...any) {
	l.logger.Debug(redact.Text(fmt.Sprintf(format, args...)))
}
func (l *pushLog) Errorf(format string, args ...any) {
	if !l.isWarningDue() {
		l.Debugf(format, args...)
		return
	}
	l.logger.Warn("profiles: " + redact.Text(fmt.Sprintf(format, args...)))
}

func (l *pushLog) isWarningDue() bool {
	now := l.clock.Mono()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.warned && now.Sub(l.warnedAt) < warningInterval {
		return false
	}
	l.warned, l.warnedAt = true, now
	return true
}
