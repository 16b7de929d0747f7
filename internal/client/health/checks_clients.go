package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/moldau/moldau/internal/client/health/sampler"
)

func clientChecks() []check {
	return append([]check{
		{
			id: "certificate-expired", severity: Broken, page: "nodes", manual: "enable-tls.md#rotate-a-certificate",
			when:   "The certificate of a broker's or a service's listener has expired.",
			remedy: "Replace the listener's keystore file, which is reloaded within ten seconds. Then check again.",
			metric: "moldau_certificate_not_after_seconds",
			each:   certificateExpired,
		},
		{
			id: "certificate-expiring", severity: Warning, alerts: "MoldauCertificateExpiring", page: "nodes", manual: "enable-tls.md#rotate-a-certificate",
			when:   "Such a certificate expires within 30 days.",
			remedy: "Replace the listener's keystore file, which is reloaded within ten seconds. Then check again.",
			metric: "moldau_certificate_not_after_seconds",
			each:   certificateExpiring,
		},
		{
			id: "tenant-full", severity: Broken, alerts: "MoldauTenantStorage", page: "tenants", manual: "manage-tenants.md",
			when:   "A tenant has reached its storage limit.",
			remedy: "Delete some of the tenant's records, or raise its limit with the command.",
			run:    tenantsFull,
		},
		{
			id: "tenant-near-limit", severity: Warning, alerts: "MoldauTenantStorage", page: "tenants", manual: "manage-tenants.md",
			when:   "A tenant uses more than 90% of its storage, partitions or connections.",
			remedy: "Reduce the tenant's usage, or raise its limit with the command.",
			run:    tenantsNearLimit,
		},
		{
			id: "group-behind", severity: Warning, alerts: "MoldauGroupBehind", page: "groups", manual: "manage-consumer-groups.md",
			when:   "A group with members is more than one minute behind.",
			remedy: "Add consumers, or fix the slow ones. The command shows the lag and the member of each partition.",
			run:    groupsBehind,
		},
		{
			id: "group-abandoned", severity: Risk, alerts: "MoldauGroupBehind", page: "groups", manual: "manage-consumer-groups.md",
			when:   "A group without members is more than ten minutes behind.",
			remedy: "Start its consumers, or delete the group. The command shows its lag.",
			run:    groupsAbandoned,
		},
		{
			id: "group-rebalancing", severity: Risk, alerts: "MoldauGroupsRebalancing", page: "groups", manual: "manage-consumer-groups.md",
			when:   "A group is rebalancing at the time of the check.",
			remedy: "If this persists, look for consumers that restart or exceed max.poll.interval.ms. The command lists the members.",
			run:    groupsRebalancing,
		},
		{
			id: "transaction-open", severity: Warning, page: "topics", manual: "use-transactions.md#list-describe-and-abort-transactions",
			when:   "A transaction has been open for five minutes.",
			remedy: "Let the producer finish, or abort the transaction. The command lists the open and the hanging transactions.",
			run:    transactionsOpen,
		},
		{
			id: "dead-letters-stuck", severity: Warning, alerts: "MoldauDeadLettersStuck", page: "queues", manual: "use-a-topic-as-a-queue.md",
			when:   "As many records wait for a dead-letter topic as at a check five seconds earlier.",
			remedy: "Fix the cause in the log event dead-letters-failed. The command lists the groups.",
			metric: "moldau_share_records",
			each:   deadLettersStuck,
		},
	}, queueChecks()...)
}

const (
	certificateWarningMs = 30 * dayMs
	tenantWarningRatio   = 0.9
	abandonedMs          = 10 * 60 * 1000
	deadLetterStallMs    = 5000
)

func certificateExpired(e *evaluation, s sample) {
	if int64(s.Value*1000) <= e.NowMs {
		e.add(s.broker, e.command("doctor"), "The certificate of listener %s of %s has expired, so clients reject it.", s.Labels["listener"], s.origin())
	}
}

func certificateExpiring(e *evaluation, s sample) {
	if left := int64(s.Value*1000) - e.NowMs; left > 0 && left < certificateWarningMs {
		e.add(s.broker, e.command("doctor"), "The certificate of listener %s of %s expires in %s.", s.Labels["listener"], s.origin(), Duration(left))
	}
}

// raiseLimit returns the command that sets a tenant's limit to twice its usage.
func (e *evaluation) raiseLimit(tenant, unit string, used int64) string {
	return e.command(fmt.Sprintf("tenant update --max-%s %d", unit, 2*used), tenant)
}

func tenantsFull(e *evaluation) {
	for _, t := range e.Tenants {
		if t.MaxBytes > 0 && t.Usage.Bytes >= t.MaxBytes {
			e.add(t.Name, e.raiseLimit(t.Name, "bytes", t.Usage.Bytes), "Tenant %s has reached its storage limit, so its topics reject writes.", t.Name)
		}
	}
}

func tenantsNearLimit(e *evaluation) {
	for _, t := range e.Tenants {
		near := func(unit string, used, limit int64) {
			if limit > 0 && float64(used) > tenantWarningRatio*float64(limit) {
				e.add(t.Name, e.raiseLimit(t.Name, unit, used), "Tenant %s uses %d of its %d %s.", t.Name, used, limit, unit)
			}
		}
		if t.Usage.Bytes < t.MaxBytes {
			near("bytes", t.Usage.Bytes, t.MaxBytes)
		}
		near("partitions", t.Usage.Partitions, t.MaxPartitions)
		near("connections", t.Usage.Connections, t.MaxConnections)
	}
}

// addLagging adds the groups that lag by more than a threshold, the worst first.
func (e *evaluation) addLagging(active bool, thresholdMs int64, format string) {
	lag := map[string]int64{}
	for _, s := range e.samples["moldau_group_behind_seconds"] {
		lag[s.Labels["group"]] = int64(s.Value * 1000)
	}
	var late []string
	for _, b := range e.Brokers {
		for _, g := range b.Groups {
			if e.History != nil {
				if observed, visible := e.History.LagMs[g.Name]; !visible || b.Report == nil {
					lag[g.Name] = observed
				}
			}
			if g.active() == active && lag[g.Name] > thresholdMs {
				late = append(late, g.Name)
			}
		}
	}
	slices.SortFunc(late, func(a, b string) int { return cmp.Or(cmp.Compare(lag[b], lag[a]), cmp.Compare(a, b)) })
	for _, name := range late {
		e.add(name, e.command("group describe", name), format, name, Duration(lag[name]))
	}
}

func groupsBehind(e *evaluation) {
	e.addLagging(true, sampler.LagSeconds*1000, "Consumer group %s is %s behind.")
}

func groupsAbandoned(e *evaluation) {
	e.addLagging(false, abandonedMs, "Consumer group %s has no members and is %s behind. Retention may delete records before it reads them.")
}

func groupsRebalancing(e *evaluation) {
	for _, b := range e.Brokers {
		for _, g := range b.Groups {
			if slices.Contains([]string{"PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling"}, g.State) {
				e.add(g.Name, e.command("group describe --members", g.Name), "Group %s is rebalancing.", g.Name)
			}
		}
	}
}

func (e *evaluation) transactions() (open []Transaction) {
	if e.History != nil {
		return e.History.Transactions
	}
	oldest := map[string]int64{}
	for _, s := range e.samples["moldau_partition_oldest_transaction_seconds"] {
		topic := s.Labels["topic"]
		oldest[topic] = max(oldest[topic], int64(s.Value*1000))
	}
	// The metric uses the records' timestamps, so it applies only to hanging transactions.
	for _, t := range e.Transactions {
		open = append(open, t)
		for _, topic := range t.Topics {
			delete(oldest, topic)
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(oldest)) {
		open = append(open, Transaction{Topics: []string{topic}, AgeMs: oldest[topic]})
	}
	return open
}

func transactionsOpen(e *evaluation) {
	for _, t := range e.transactions() {
		if t.AgeMs < sampler.TransactionSeconds*1000 {
			continue
		}
		name, age := "A transaction", Duration(t.AgeMs)
		if t.ID != "" {
			name = "Transaction " + t.ID
		}
		if t.AtLeast {
			age = "at least " + age
		}
		command := e.command("txn list --state Ongoing") + " && " + e.command("txn find-hanging --older 5m", t.Topics...)
		e.add(only(t.Topics), command, "%s has been open for %s. Consumers of %s with isolation.level=read_committed cannot read past it.", name, age, Abbreviate(t.Topics))
	}
}

func deadLettersStuck(e *evaluation, s sample) {
	if s.Labels["state"] == "archiving" && s.UnchangedMs > deadLetterStallMs {
		e.add("", e.command("group list"), "Broker %s cannot write the failed records of a share group to its dead-letter topic.", s.broker)
	}
}
