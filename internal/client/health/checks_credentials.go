package health

import (
	"slices"
	"strings"
	"time"
)

// MasterKeyOwner is the owner of the master key's credentials in metrics.
const MasterKeyOwner = "master-key"

const credentialWarningSeconds = 7 * dayMs / 1000

func credentialChecks() []check {
	return []check{
		{
			id: "credential-failing", severity: Warning, alerts: "MoldauCredentialFailing", manual: "identity.md#monitor-credentials",
			when:   "A broker or a service cannot obtain or renew a cloud or Vault credential.",
			remedy: "The log of the process has the cause and the remedy. The process retries automatically. Check again with the command.",
			metric: "moldau_credential_failing",
			each:   credentialFailing,
		},
		{
			id: "credential-expiring", severity: Warning, alerts: "MoldauCredentialExpiring", manual: "identity.md#monitor-credentials",
			when:   "Such a credential expires within seven days, and cannot be renewed.",
			remedy: "Replace the credential, or fix its renewal. Then check again.",
			metric: "moldau_credential_remaining_seconds",
			each:   credentialExpiring,
		},
	}
}

func credentialFailing(e *evaluation, s sample) {
	owner := s.Labels["owner"]
	keyLost := func(b Broker) bool { // has its own check
		return id(b.ID) == s.broker && slices.ContainsFunc(b.problems(), func(p string) bool { return strings.HasPrefix(p, MasterKeyProblem) })
	}
	if owner != MasterKeyOwner || !slices.ContainsFunc(e.Brokers, keyLost) {
		e.add(owner, e.command("doctor"), "The credential for %s on %s cannot be obtained or renewed.", owner, s.origin())
	}
}

func credentialExpiring(e *evaluation, s sample) {
	if s.Value >= credentialWarningSeconds {
		return
	}
	owner, when := s.Labels["owner"], "has expired"
	if s.Value >= 1 {
		when = "expires in " + (time.Duration(s.Value) * time.Second).String()
	}
	e.add(owner, e.command("doctor"), "The credential for %s on %s %s.", owner, s.origin(), when)
}
