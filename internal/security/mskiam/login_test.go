package mskiam

import (
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sasl"
	franz "github.com/twmb/franz-go/pkg/sasl/aws"

	"github.com/moldau/moldau/internal/security/jaas"
	"github.com/moldau/moldau/internal/testkit/fakes/fakemsk"
)

const broker = "b-1.us-east-2.x1.c2.kafka.eu-west-1.amazonaws.com"

// outcome returns the principal of a client, or its error.
func outcome(t *testing.T, a *fakemsk.Account, m sasl.Mechanism, host string) (principal string) {
	_, message, err := m.Authenticate(t.Context(), host+":9098")
	if err == nil {
		principal, _, err = a.Verify(m.Name(), host, message)
	}
	if err != nil {
		return err.Error()
	}
	return "as " + principal
}

func TestFakeAgreesWithAnotherClient(t *testing.T) {
	m := franz.Auth{AccessKey: fakemsk.AccessKey, SecretKey: fakemsk.SecretKey}.AsManagedStreamingIAMMechanism()
	if got := outcome(t, fakemsk.NewAccount(t), m, broker); got != "as user" {
		t.Error(got)
	}
}

func TestLogin(t *testing.T) {
	const role, noKey = "awsRoleArn=" + fakemsk.Role, "ACCESS_KEY_ID= SECRET_ACCESS_KEY="
	const profile = "[profile p]\nregion=eu-west-1\naws_access_key_id=" + fakemsk.AccessKey + "\naws_secret_access_key=" + fakemsk.SecretKey
	for _, c := range []struct{ options, env, host, want string }{
		{"awsDebugCreds=true awsMaxRetries=7", "REGION=us-east-1", broker, "as user"},
		{"", "REGION=", "boot-x.c1.kafka-serverless.eu-west-1.amazonaws.com", "as user"},
		{"", "", "kafka-broker-1.aws.example.com", "as user"},
		{"", "REGION=", "kafka.example.com", "set AWS_REGION"},
		{"", "SECRET_ACCESS_KEY=wrong", broker, "invalid signature"},
		{"", noKey, broker, "AWS_ACCESS_KEY_ID"},
		{"awsProfileName=p", "REGION= SECRET_ACCESS_KEY=wrong", "kafka.example.com", "as user"},
		{"awsProfileName=missing", "", broker, "missing"},
		{role, "REGION=", broker, "as role/aws-msk-iam-auth/"},
		{role + " awsRoleSessionName=shop awsRoleExternalId=42 awsStsRegion=us-west-2", "", broker, "as role/shop/42"},
		{role + " awsRoleAccessKeyId=" + fakemsk.AccessKey + " awsRoleSecretAccessKey=" + fakemsk.SecretKey, noKey, broker, "as role/"},
		{role + " awsShouldUseFips=true", "", broker, "FIPS and custom endpoint"},
		{role + "-other", "", broker, "AccessDenied"},
		{role + " awsRoleSecretAccessKey=Pl4nted", "", broker, "set both"},
		{"awsRoleSecretAccessKey=Pl4nted", "", broker, "requires awsRoleArn"},
		{"awsRoleARN=Pl4nted", "", broker, "awsRoleARN is not supported"},
	} {
		a := fakemsk.NewAccount(t)
		for _, variable := range strings.Fields(c.env) {
			name, value, _ := strings.Cut(variable, "=")
			t.Setenv("AWS_"+name, value)
		}
		login, err := jaas.Parse("x required " + c.options)
		if err == nil {
			err = os.WriteFile(os.Getenv("AWS_CONFIG_FILE"), []byte(profile), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		for _, mechanism := range []string{Mechanism, "OAUTHBEARER"} {
			var got string
			if m, err := New(mechanism, login.Options); err != nil {
				got = err.Error()
			} else {
				got = outcome(t, a, m, c.host)
			}
			if !strings.Contains(got, c.want) || strings.Contains(got, "Pl4nted") {
				t.Errorf("%s %v: got %s", mechanism, c, got)
			}
		}
	}
}

func TestKeysInAFileAreReadAgain(t *testing.T) {
	a := fakemsk.NewAccount(t)
	m, err := New(Mechanism, map[string]string{"awsProfileName": "p"})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range [][2]string{{"old", "invalid signature"}, {fakemsk.SecretKey, "as user"}} {
		text := "[p]\naws_access_key_id=" + fakemsk.AccessKey + "\naws_secret_access_key=" + c[0]
		if err := os.WriteFile(os.Getenv("AWS_SHARED_CREDENTIALS_FILE"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := outcome(t, a, m, broker); got != c[1] {
			t.Errorf("got %s, want %s", got, c[1])
		}
	}
}
