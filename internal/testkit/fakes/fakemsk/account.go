package fakemsk

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

// The account's region, its only role and the key of its only user.
const (
	Region    = "eu-west-1"
	Role      = "arn:aws:iam::123456789012:role/kafka"
	AccessKey = "AKIAUSER"
	SecretKey = "Pl4nted/user+secret"
)

type key struct {
	secret, token, principal string
	expires                  time.Time
}

// Account holds the valid keys.
type Account struct {
	mu       sync.Mutex
	keys     map[string]key
	lifetime time.Duration
	down     bool
}

// NewAccount starts STS. It replaces the AWS variables of this process with the user's key and that
// endpoint, and disables the instance metadata service.
func NewAccount(t testing.TB) *Account {
	a := &Account{lifetime: time.Hour, keys: map[string]key{AccessKey: {SecretKey, "", "user", time.Now().Add(24 * time.Hour)}}}
	sts := httptest.NewServer(http.HandlerFunc(a.assumeRole))
	t.Cleanup(sts.Close)
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	dir := t.TempDir()
	for name, value := range map[string]string{ //det:ok the names are distinct
		"ACCESS_KEY_ID": AccessKey, "SECRET_ACCESS_KEY": SecretKey, "REGION": Region, "ENDPOINT_URL": sts.URL, "MAX_ATTEMPTS": "1",
		"EC2_METADATA_DISABLED": "true", "EC2_METADATA_SERVICE_ENDPOINT": sts.URL,
		"CONFIG_FILE": filepath.Join(dir, "config"), "SHARED_CREDENTIALS_FILE": filepath.Join(dir, "credentials"),
	} {
		t.Setenv("AWS_"+name, value)
	}
	return a
}

// SetSTS sets the lifetime of new keys, and starts or ends an outage.
func (a *Account) SetSTS(lifetime time.Duration, down bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.lifetime, a.down = lifetime, down
}

func (a *Account) assumeRole(w http.ResponseWriter, r *http.Request) {
	allowed := r.FormValue("RoleArn") == Role && strings.Contains(r.Header.Get("Authorization"), "Credential="+AccessKey+"/")
	status, body := a.issue(allowed, "role/"+r.FormValue("RoleSessionName")+"/"+r.FormValue("ExternalId"))
	w.WriteHeader(status)
	fmt.Fprint(w, body)
}

func (a *Account) issue(allowed bool, principal string) (status int, body string) {
	const failure = "<ErrorResponse><Error><Code>%s</Code><Message>cannot assume the role</Message></Error></ErrorResponse>"
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.down {
		return http.StatusServiceUnavailable, fmt.Sprintf(failure, "ServiceUnavailable")
	}
	if !allowed {
		return http.StatusForbidden, fmt.Sprintf(failure, "AccessDenied")
	}
	id := fmt.Sprint("ASIA", len(a.keys))
	k := key{"Pl4nted" + id, "Pl4nted/+=" + id, principal, time.Now().Add(a.lifetime)}
	a.keys[id] = k
	return http.StatusOK, fmt.Sprintf("<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>%s</AccessKeyId><SecretAccessKey>%s</SecretAccessKey>"+
		"<SessionToken>%s</SessionToken><Expiration>%s</Expiration></Credentials></AssumeRoleResult></AssumeRoleResponse>",
		id, k.secret, k.token, k.expires.UTC().Format("2006-01-02T15:04:05.000Z"))
}
