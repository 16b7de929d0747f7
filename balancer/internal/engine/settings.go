package engine

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/balancer/internal/policy"
	"github.com/moldau/moldau/internal/service"
)

// Settings returns the service's settings. Those without the prefix moldau are Cruise Control's.
func Settings() []service.Setting {
	var kinds []string
	for _, k := range policy.Kinds() {
		kinds = append(kinds, string(k))
	}
	const fortnight = "1209600000"
	return []service.Setting{
		{Name: "moldau.balancer.mode", Default: "auto", OneOf: []string{"auto", "propose"}, Doc: "With auto, the balancer executes its own plans. With propose, it executes only the plans that users request."},
		{Name: "moldau.balancer.actions", Kind: service.List, Default: "dead-broker,full-disk,new-broker", OneOf: kinds, Doc: "Problems that the balancer looks for: dead-broker, full-disk, new-broker and imbalance."},
		{Name: "moldau.balancer.windows", Kind: service.List, Doc: "Time windows for automatic tasks, such as Mon-Fri 22:00-06:00,Sat-Sun. Leave empty to allow them at any time."},
		{Name: "moldau.balancer.windows.exempt", Kind: service.List, OneOf: kinds, Doc: "Actions that also run outside the time windows."},
		{Name: "moldau.balancer.time.zone", Default: "UTC", Doc: "Time zone of the windows, such as Europe/Prague."},
		{Name: "moldau.balancer.tolerance", Default: "0.1", Doc: "Fraction by which a broker may deviate from its even share of the load."},
		{Name: "moldau.balancer.new.broker.delay.ms", Kind: service.Millis, Default: "60000", Doc: "Time that an empty broker must be in service before it is filled."},
		{Name: "moldau.balancer.backoff.ms", Kind: service.Millis, Default: "600000", Doc: "Pause of automatic tasks after a task has failed or a user has stopped it."},
		{Name: "moldau.balancer.load.window.ms", Kind: service.Millis, Default: "300000", Doc: "Network rates are averages over one to two times this period."},
		{Name: "moldau.balancer.session.timeout.ms", Kind: service.Millis, Default: "10000", Doc: "Time after which another instance replaces a leader that does not respond."},
		{Name: "self.healing.enabled", Kind: service.Bool, Default: "true", Doc: "False has the same effect as moldau.balancer.mode=propose."},
		{Name: "broker.failure.self.healing.threshold.ms", Kind: service.Millis, Default: "1800000", Doc: "Time that a broker must be offline before its replicas are replaced."},
		{Name: "disk.capacity.threshold", Default: "0.8", Doc: "Fraction of a disk that may be used."},
		{Name: "topics.excluded.from.partition.movement", Doc: "Regular expression for the topics that never move."},
		{Name: "default.replication.throttle", Kind: service.Number, Default: "50000000", Doc: "Bytes per second at which each broker sends and receives moving replicas. 0 means no throttle."},
		{Name: "num.concurrent.partition.movements.per.broker", Kind: service.Number, Default: "5", Doc: "Maximum number of concurrent copies from or to one broker."},
		{Name: "max.num.cluster.partition.movements", Kind: service.Number, Default: "50", Doc: "Maximum number of concurrent copies in the cluster."},
		{Name: "num.concurrent.leader.movements", Kind: service.Number, Default: "100", Doc: "Maximum number of concurrent leader changes."},
		{Name: "metric.sampling.interval.ms", Kind: service.Millis, Default: "30000", Doc: "Interval at which the balancer reads the state and load of the cluster."},
		{Name: "execution.progress.check.interval.ms", Kind: service.Millis, Default: "1000", Doc: "Interval at which the balancer checks the running moves."},
		{Name: "removal.history.retention.time.ms", Kind: service.Millis, Default: fortnight, Doc: "Time during which a broker that remove_broker has emptied receives no replicas."},
		{Name: "demotion.history.retention.time.ms", Kind: service.Millis, Default: fortnight, Doc: "Time during which a broker that demote_broker has demoted receives no leaderships."},
		{Name: "webserver.security.enable", Kind: service.Unsupported, OneOf: []string{"false"}, Doc: "set authentication.method, and grant ACLs on the cluster"},
		{Name: "webserver.ssl.enable", Kind: service.Unsupported, OneOf: []string{"false"}, Doc: "set listeners=https://HOST:PORT"},
		{Name: "two.step.verification.enabled", Kind: service.Unsupported, OneOf: []string{"false"}, Doc: "grant the Alter permission on the cluster only to the users who approve plans"},
	}
}

// config holds the parsed settings.
type config struct {
	policy                                 policy.Config
	limits                                 policy.Limits
	sampleEvery, checkEvery, load, session time.Duration
}

func parseConfig(set *service.Settings) (config, error) {
	var errs []error
	check := func(name string, err error) {
		if err != nil {
			errs = append(errs, fmt.Errorf("invalid value for setting %s: %w", name, err))
		}
	}
	atLeast := func(name string, least int64) int64 {
		if set.Number(name) < least {
			check(name, fmt.Errorf("must be at least %d", least))
		}
		return set.Number(name)
	}
	period := func(name string) time.Duration {
		if set.Millis(name) < 10*time.Millisecond {
			check(name, errors.New("must be at least 10"))
		}
		return set.Millis(name)
	}
	c := config{
		policy: parsePolicy(set, check),
		limits: policy.Limits{
			Throttle: atLeast("default.replication.throttle", 0), PerBroker: int(atLeast("num.concurrent.partition.movements.per.broker", 1)),
			Total: int(atLeast("max.num.cluster.partition.movements", 1)), Leaders: int(atLeast("num.concurrent.leader.movements", 1)),
		},
		sampleEvery: period("metric.sampling.interval.ms"), checkEvery: period("execution.progress.check.interval.ms"),
		load: period("moldau.balancer.load.window.ms"), session: period("moldau.balancer.session.timeout.ms"),
	}
	return c, errors.Join(errs...)
}

func parsePolicy(set *service.Settings, check func(name string, err error)) policy.Config {
	kinds := func(name string) (kinds []policy.Kind) {
		for _, k := range set.List(name) {
			kinds = append(kinds, policy.Kind(strings.ToLower(k)))
		}
		return kinds
	}
	fraction := func(name string) float64 {
		f, err := strconv.ParseFloat(strings.TrimSpace(set.Text(name)), 64)
		if err != nil || !(f > 0 && f <= 1) {
			check(name, fmt.Errorf("%q must be a number above 0 and at most 1", set.Text(name)))
		}
		return f
	}
	p := policy.Config{
		ProposeOnly: strings.EqualFold(set.Text("moldau.balancer.mode"), "propose") || !set.Bool("self.healing.enabled"),
		Actions:     kinds("moldau.balancer.actions"), Exempt: kinds("moldau.balancer.windows.exempt"),
		DeadAfter: set.Millis("broker.failure.self.healing.threshold.ms"), NewAfter: set.Millis("moldau.balancer.new.broker.delay.ms"),
		RemovedFor: set.Millis("removal.history.retention.time.ms"), DemotedFor: set.Millis("demotion.history.retention.time.ms"),
		Backoff: set.Millis("moldau.balancer.backoff.ms"),
	}
	p.Planner.Tolerance, p.Planner.DiskLimit = fraction("moldau.balancer.tolerance"), fraction("disk.capacity.threshold")
	var err error
	p.Zone, err = time.LoadLocation(set.Text("moldau.balancer.time.zone"))
	check("moldau.balancer.time.zone", err)
	p.Excluded, err = TopicPattern(set.Text("topics.excluded.from.partition.movement"))
	check("topics.excluded.from.partition.movement", err)
	for _, text := range set.List("moldau.balancer.windows") {
		w, err := policy.ParseWindow(text)
		check("moldau.balancer.windows", err)
		p.Windows = append(p.Windows, w)
	}
	return p
}

// TopicPattern compiles a regular expression that must match a whole topic name. It returns nil for
// an empty expression.
func TopicPattern(expression string) (*regexp.Regexp, error) {
	if _, err := regexp.Compile(expression); err != nil || expression == "" {
		return nil, err
	}
	return regexp.Compile("^(?:" + expression + ")$")
}
