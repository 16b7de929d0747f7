package monitoring

func credentialAlerts() []alert {
	const labels = `instance="a" owner="store"`
	return []alert{
		{"MoldauCredentialFailing", `moldau_credential_failing > 0`, "5m", "warning", "{{ $labels.instance }} cannot obtain or renew a credential",
			"A token service or key server is unavailable, or rejects the process. The label owner names the store, the master key or a connector. The process uses its last token until that expires, but a restart would fail or wait.",
			"The log message `a credential is failing` has the cause and the remedy. Do not restart nodes while their master key is failing. See docs/how-to/identity.md.",
			`moldau_credential_failing{instance="a",owner="store"}`, labels},
		{"MoldauCredentialExpiring", `moldau_credential_remaining_seconds < 7 * 86400`, "5m", "warning", "A credential of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}",
			"A credential that the process cannot renew expires within seven days. It is a Vault token or secret ID, the certificate of an Azure application, or a token whose renewal is failing.",
			"Replace the credential, or use a login that needs no stored secret. See docs/how-to/identity.md.",
			`moldau_credential_remaining_seconds{instance="a",owner="store"}`, labels},
	}
}
