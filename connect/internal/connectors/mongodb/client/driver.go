package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tcpclient"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/httpclient/awsconfig"
	"github.com/moldau/moldau/internal/security/identity"
)

// tcpOnly keeps the driver from opening the Unix socket of a host whose name ends with .sock.
type tcpOnly struct{ *net.Dialer }

func (d tcpOnly) DialContext(ctx context.Context, _, address string) (net.Conn, error) {
	return d.Dialer.DialContext(ctx, "tcp", address)
}

// driverOptions returns the options of the driver for a read preference. If only is not "", the driver
// connects to that server and discovers no others. For mongodb+srv://, driverOptions queries DNS.
func (o *Options) driverOptions(ctx context.Context, mode, only string) (*options.ClientOptions, error) {
	if err := o.checkIdentity(); err != nil {
		return nil, err
	}
	config, err := o.TLS()
	if err != nil {
		return nil, err
	}
	timeout := o.millis("connecttimeoutms", 10*time.Second)
	d := options.Client().ApplyURI(o.driverURI(mode, only))
	if err := d.Validate(); errors.As(err, new(*net.DNSError)) {
		return nil, &Error{Code: Network, Message: err.Error()}
	} else if err != nil {
		return nil, fmt.Errorf("the connection string is invalid: %w", err)
	}
	d.SetTLSConfig(config).SetDialer(tcpOnly{tcpclient.Guarded(o.Host, timeout)}).SetConnectTimeout(timeout)
	d.SetServerSelectionTimeout(o.millis("serverselectiontimeoutms", 30*time.Second))
	d.SetHeartbeatInterval(max(o.millis("heartbeatfrequencyms", 10*time.Second), 500*time.Millisecond))
	d.SetLocalThreshold(o.millis("localthresholdms", 15*time.Millisecond))
	d.SetDisableOCSPEndpointCheck(true) // a server's certificate could name any URL
	if d.Auth != nil && (o.mechanism() == aws || o.mechanism() == oidc) {
		d.SetHTTPClient(httpclient.New(httpclient.Options{}))
	}
	if o.usesAWSIdentity() {
		err = setAWSKeys(ctx, d.Auth)
		if err != nil {
			return nil, err
		}
	}
	if o.APIVersion != "" {
		d.SetServerAPIOptions(options.ServerAPI(options.ServerAPIVersion(o.APIVersion)))
	}
	return d, nil
}

func (o *Options) usesAWSIdentity() bool {
	return o.mechanism() == aws && (o.User == "" || o.Password == "")
}

// setAWSKeys passes the keys of the worker's identity to the driver, whose own search omits profiles and
// EKS Pod Identity. When the keys have expired, the task dials again; see Transient.
func setAWSKeys(ctx context.Context, to *options.Credential) error {
	config, err := awsconfig.Load(ctx, awsconfig.Options{DefaultRegion: "us-east-1"}) // only STS needs a region
	if err != nil {
		return err
	}
	keys, err := config.Credentials.Retrieve(ctx)
	if identity.Temporary(err) {
		return &Error{Code: Network, Message: err.Error()}
	}
	if err != nil {
		return err
	}
	to.Username = keys.AccessKeyID
	to.Password = keys.SecretAccessKey
	to.AuthMechanismProperties = map[string]string{"AWS_SESSION_TOKEN": keys.SessionToken}
	return nil
}

// checkIdentity refuses the mechanisms that take the credentials of the worker's host, unless the
// operator permits them. They would send those credentials to whichever server the user names.
func (o *Options) checkIdentity() error {
	const remedy = "uses the identity of the worker's host, which requires connector.host.identity.enable=true in the worker"
	switch {
	case o.Host.Identity:
	case o.usesAWSIdentity():
		return errors.New("MONGODB-AWS without an access key and a secret key " + remedy)
	case o.mechanism() == oidc:
		return errors.New("MONGODB-OIDC " + remedy)
	}
	return nil
}

// driverURI returns a connection string in the driver's spelling. It names no file.
func (o *Options) driverURI(mode, only string) string {
	query := url.Values{"readpreference": {mode}}
	for name := range strings.FieldsSeq(forwarded) {
		if value := o.Values.Get(name); value != "" {
			query.Set(name, value)
		}
	}
	for _, name := range []string{"directconnection", "loadbalanced", "retryreads", "retrywrites"} {
		if o.Values.Has(name) {
			query.Set(name, strconv.FormatBool(o.is(name)))
		}
	}
	if mode != "primary" {
		query["readpreferencetags"] = o.Values["readpreferencetags"]
		if seconds, _ := strconv.Atoi(o.Values.Get("maxstalenessseconds")); seconds > 0 { // any other value means no limit
			query.Set("maxstalenessseconds", strconv.Itoa(max(seconds, 90)))
		}
	}
	u := url.URL{Scheme: "mongodb", Path: "/" + o.Database, User: o.credentials(query)}
	hosts := o.Hosts
	switch {
	case only != "":
		hosts = []string{only}
		query.Set("directconnection", "true")
	case o.SRV:
		u.Scheme = "mongodb+srv"
		query.Del("directconnection")
		if name := o.Values.Get("srvservicename"); name != "" {
			query.Set("srvservicename", name)
		}
	case o.is("directconnection"):
		hosts = hosts[:1]
	}
	u.Host, u.RawQuery = strings.Join(hosts, ","), query.Encode()
	return u.String()
}

// credentials returns the user of the driver's connection string, and adds the mechanism to query.
func (o *Options) credentials(query url.Values) *url.Userinfo {
	mechanism := o.mechanism()
	external := slices.Contains([]string{x509, aws, oidc}, mechanism)
	if external {
		query.Del("authsource")
	}
	if external || o.User != "" && mechanism != "" && mechanism != "DEFAULT" {
		query.Set("authmechanism", mechanism)
	}
	switch {
	case o.User == "", mechanism == x509:
		return nil
	case mechanism == oidc:
		return url.User(o.User)
	}
	return url.UserPassword(o.User, o.Password)
}
