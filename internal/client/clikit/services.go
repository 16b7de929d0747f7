package clikit

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/security/redact"
)

// ServiceFlag describes the flag that selects a Schema Registry or a Connect worker.
type ServiceFlag struct {
	Name     string // the name of the flag and the kind of service: registry or connect
	Variable string // the environment variable with the flag's default
	Default  string // the URL if neither is set
}

// Register adds the flag to a command and its subcommands.
func (f ServiceFlag) Register(a *App, c *cobra.Command, to *string, what string) {
	const usage = "URL of %s, as http://[user:password@]host:port, or a list of its instances (env %s, default %s)"
	c.PersistentFlags().StringVar(to, f.Name, a.Getenv(f.Variable), fmt.Sprintf(usage, what, f.Variable, f.Default))
	flag := c.PersistentFlags().Lookup(f.Name)
	flag.DefValue = redact.URL(flag.DefValue) // the help text shows it
}

// Find returns the address of the service, given the value of its flag. Without a configured address,
// it returns that of an instance on this host that the cluster confirms, or "". It never returns the
// default address, at which the service of another cluster may listen.
func (f ServiceFlag) Find(a *App, value string) (string, error) {
	if err := a.applyContext(); err != nil {
		return "", err
	}
	if address := a.serviceAddress(f, value); address != "" {
		return address, nil
	}
	return a.localService(f.Name), nil
}

// FindWith is like Find, for a command that is already connected.
func (f ServiceFlag) FindWith(ctx context.Context, a *App, client *admin.Client, value string) string {
	if address := a.serviceAddress(f, value); address != "" {
		return address
	}
	seeds, _ := admin.ParseSeeds(a.Brokers) // Dial has validated them
	if f == SQLFlag() {
		return client.ChildService(ctx, seeds, f.Name)
	}
	return admin.LocalService(ctx, client.Kafka(), seeds, f.Name)
}

// SQLFlag returns the flag that selects a SQL server.
func SQLFlag() ServiceFlag {
	return ServiceFlag{Name: "sql", Variable: "MOLDAU_SQL", Default: "http://localhost:8088"}
}

// RegistryFlag returns the flag that selects a Schema Registry.
func RegistryFlag() ServiceFlag {
	return ServiceFlag{Name: "registry", Variable: "MOLDAU_REGISTRY", Default: "http://127.0.0.1:8081"}
}

// ConnectFlag returns the flag that selects a Connect worker.
func ConnectFlag() ServiceFlag {
	return ServiceFlag{Name: "connect", Variable: "MOLDAU_CONNECT", Default: "http://127.0.0.1:8083"}
}

// Client returns the URL of the service, without credentials, and a client for it. address is the
// value of the flag, which can list several instances. The client authenticates with the
// credentials in the address, or else with those of the global flags.
func (f ServiceFlag) Client(a *App, address string, timeout time.Duration) (*url.URL, *http.Client, error) {
	if err := a.applyContext(); err != nil {
		return nil, nil, err
	}
	address = a.serviceAddress(f, address)
	set, err := a.security.properties()
	if err != nil {
		return nil, nil, err
	}
	security, err := admin.NewServiceSecurity(set)
	if err != nil {
		return nil, nil, err
	}
	t := &serviceTransport{authorization: security.Authorization, flag: f.Name}
	if address == "" && security.Authorization != nil {
		if address = a.localService(f.Name); address == "" { // any program could be listening on the default port
			t.withheld = fmt.Errorf("the password is not sent to the default address, because the cluster does not confirm it: pass the address with --%s", f.Name)
		}
	}
	if a.foreignService(f, address) {
		t.withheld = fmt.Errorf("the password of context %s is not sent to the address in %s: unset the variable, and pass --%s or save the address in the context", a.context.name, f.Variable, f.Name)
	}
	urls, err := f.parseList(cmp.Or(address, f.Default))
	if err != nil {
		return nil, nil, err
	}
	u := urls[0]
	t.next = security.Transport()
	if len(urls) > 1 {
		all := &instances{next: t.next, urls: urls, timeout: a.Timeout}
		u, t.next = new(*all.choose(context.Background())), all
	}
	if u.User != nil {
		password, _ := u.User.Password()
		t.header = "Basic " + base64.StdEncoding.EncodeToString([]byte(u.User.Username()+":"+password))
		u.User = nil
	}
	isRemote := func(u *url.URL) bool { return !admin.IsLoopback(u.Hostname()) }
	if security.Encrypted && u.Scheme == "http" && slices.ContainsFunc(urls, isRemote) {
		t.withheld = fmt.Errorf("the password for a cluster with TLS is not sent without TLS: use https, or put credentials into the URL of --%s", f.Name)
	}
	t.origin = u.Scheme + "://" + u.Host
	client := httpclient.Over(t, timeout)
	client.CheckRedirect = t.checkRedirect
	return u, client, nil
}

func (f ServiceFlag) parse(address string) (*url.URL, error) {
	if address = strings.TrimSuffix(address, "/"); !strings.Contains(address, "://") {
		address = "http://" + address
	}
	u, err := url.Parse(address)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || strings.Contains(u.Path+u.RawQuery+u.Fragment, "@") {
		return nil, Usagef("invalid value %q for --%s: must be http://host:port", redact.URL(address), f.Name)
	}
	return u, nil
}

// localService returns the URL of a service on this host that the cluster confirms, or "".
func (a *App) localService(kind string) string {
	seeds, _ := admin.ParseSeeds(a.Brokers) // Dial reports invalid seeds
	ctx, cancel := context.WithTimeout(context.Background(), a.Timeout)
	defer cancel()
	client, err := a.Dial(ctx)
	if err != nil {
		return ""
	}
	defer client.Close()
	return admin.LocalService(ctx, client, seeds, kind)
}

// serviceTransport authenticates with a service. It sends the cluster's credentials only after the
// service has asked for credentials, and never follows a redirect to another origin with them.
type serviceTransport struct {
	next          http.RoundTripper
	origin, flag  string
	header        string                 // the credentials from the URL, which every request carries
	authorization func() (string, error) // the credentials of the global flags; nil if there are none
	withheld      error                  // why the service must not receive those credentials
}

func (t *serviceTransport) checkOrigin(to *url.URL) error {
	if to.Scheme+"://"+to.Host != t.origin {
		return fmt.Errorf("the server redirects to %s://%s: pass that address with --%s", to.Scheme, to.Host, t.flag)
	}
	return nil
}

func (t *serviceTransport) checkRedirect(next *http.Request, via []*http.Request) error {
	if via[0].Method == http.MethodGet {
		return cmp.Or(t.checkOrigin(next.URL), httpclient.FollowReads(next, via))
	}
	return cmp.Or(t.checkOrigin(next.URL), httpclient.FollowWrites(next, via))
}

func (t *serviceTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := t.checkOrigin(r.URL); err != nil {
		return nil, err
	}
	resp, err := t.send(r, t.header)
	if err != nil || resp.StatusCode != http.StatusUnauthorized {
		return resp, err
	}
	_ = resp.Body.Close()
	switch {
	case t.header != "":
		return nil, &AuthenticationError{errors.New("the server rejected the user and password in the URL")}
	case t.authorization == nil:
		return nil, &AuthenticationError{errors.New("the server requires credentials: use --user with --password-file, or --command-config")}
	case t.withheld != nil:
		return nil, &AuthenticationError{t.withheld}
	}
	header, err := t.authorization()
	if r = r.Clone(r.Context()); err == nil && r.GetBody != nil {
		r.Body, err = r.GetBody()
	}
	if err != nil {
		return nil, err
	}
	if resp, err = t.send(r, header); err == nil && resp.StatusCode == http.StatusUnauthorized {
		_ = resp.Body.Close()
		return nil, &AuthenticationError{errors.New("the server rejected the user and password, or the token")}
	}
	return resp, err
}

func (t *serviceTransport) send(r *http.Request, header string) (*http.Response, error) {
	var sent atomic.Bool
	trace := &httptrace.ClientTrace{WroteHeaders: func() { sent.Store(true) }}
	r = r.Clone(httptrace.WithClientTrace(r.Context(), trace))
	if header != "" {
		r.Header.Set("Authorization", header)
	}
	resp, err := t.next.RoundTrip(r)
	failed, isNetwork := errors.AsType[*net.OpError](err)
	unsent := !sent.Load() || (isNetwork && failed.Op == "dial") // the trace also sees the probes of other instances
	if err != nil && !unsent && r.Method != http.MethodGet {
		return nil, unansweredError{err}
	}
	return resp, err
}

// unansweredError is the failure of a write that the service may have received.
type unansweredError struct{ error }

func (e unansweredError) Unwrap() error { return e.error }

// AuthenticationError reports that a service responded with status 401.
type AuthenticationError struct{ cause error }

func (e *AuthenticationError) Error() string { return "Unauthorized: " + e.cause.Error() }

// Unreachable returns the error for a request to a service that returned no response.
func Unreachable(service string, at *url.URL, err error) error {
	if rejected := (*AuthenticationError)(nil); errors.As(err, &rejected) {
		return fmt.Errorf("%s at %s: %w", service, at, rejected)
	}
	if lost, ok := errors.AsType[unansweredError](err); ok {
		const format = "%s at %s did not respond to the request (%w), which may have taken effect: " +
			"check the result before you repeat the command"
		return fmt.Errorf(format, service, at, admin.Cause(lost.error))
	}
	return fmt.Errorf("cannot reach %s at %s: %w", service, at, admin.Cause(err))
}
