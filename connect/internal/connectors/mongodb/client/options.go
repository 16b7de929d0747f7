package client

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/secure"
)

// Options is a parsed connection string.
type Options struct {
	SRV            bool
	Hosts          []string // as written; a port is optional
	User, Password string
	Database       string
	// APIVersion is the version of the Stable API to request, or "".
	APIVersion string
	// Values holds the options by their names in lower case.
	Values url.Values
	// Stores holds Kafka's ssl.* properties for keystores and truststores.
	Stores map[string]string
	// Host is what the worker permits.
	Host sdk.Host
}

// The options of a connection string. The driver receives those in forwarded as they are. This package
// interprets those in adapted, and those in ignored have no effect.
const (
	forwarded = " appname authmechanismproperties authsource compressors replicaset "
	switches  = " directconnection journal loadbalanced retryreads retrywrites ssl tls "
	adapted   = " authmechanism connecttimeoutms heartbeatfrequencyms localthresholdms maxstalenessseconds readpreference readpreferencetags " +
		"serverselectiontimeoutms sockettimeoutms srvservicename tlscafile tlscertificatekeyfile tlscertificatekeyfilepassword " +
		"tlsallowinvalidcertificates tlsallowinvalidhostnames sslinvalidhostnameallowed tlsinsecure w wtimeoutms "
	ignored = " maxconnecting maxidletimems maxlifetimems maxpoolsize minpoolsize readconcernlevel servermonitoringmode srvmaxhosts timeoutms " +
		"tlsdisableocspendpointcheck uuidrepresentation waitqueuemultiple waitqueuetimeoutms zlibcompressionlevel "
)

// The authentication mechanisms that need special treatment.
const (
	x509 = "MONGODB-X509"
	aws  = "MONGODB-AWS"
	oidc = "MONGODB-OIDC"
)

// ParseURI parses a connection string. Its errors do not contain the password. Unlike the driver's
// parser, it reads no file and no DNS record, and it accepts the spellings of MongoDB's Java driver.
func ParseURI(text string) (*Options, error) {
	scheme, rest, _ := strings.Cut(strings.TrimSpace(text), "://")
	if scheme != "mongodb" && scheme != "mongodb+srv" {
		return nil, errors.New("the connection string must start with mongodb:// or mongodb+srv://")
	}
	o := &Options{SRV: scheme != "mongodb", Values: url.Values{}, Stores: map[string]string{}}
	rest, query, _ := strings.Cut(rest, "?")
	rest, database, _ := strings.Cut(rest, "/")
	credentials, hosts, found := strings.Cut(rest, "@")
	if !found {
		credentials, hosts = "", rest
	}
	user, password, _ := strings.Cut(credentials, ":")
	var userErr, passwordErr error
	o.User, userErr = url.PathUnescape(user)
	o.Password, passwordErr = url.PathUnescape(password)
	o.Hosts, o.Database = strings.Split(strings.ToLower(hosts), ","), database
	if userErr != nil || passwordErr != nil || strings.Contains(hosts+database, "@") || slices.ContainsFunc(o.Hosts, isBadHost) {
		return nil, errors.New("the connection string must have the form mongodb://user:password@host:port,host:port/?options, with the characters : / ? @ % percent-encoded in the user name and password")
	}
	for _, pair := range strings.FieldsFunc(query, func(r rune) bool { return r == '&' || r == ';' }) {
		name, escaped, _ := strings.Cut(pair, "=")
		value, err := url.PathUnescape(escaped)
		name = strings.ToLower(name)
		if err != nil || !strings.Contains(forwarded+switches+adapted+ignored, " "+name+" ") {
			if strings.Contains(name, "@") {
				return nil, errors.New("the character ? must be percent-encoded in the password")
			}
			return nil, fmt.Errorf("the connection string option %s is invalid or not supported", name)
		}
		o.Values.Add(name, value)
	}
	return o, o.check()
}

func isBadHost(host string) bool {
	name, port, err := net.SplitHostPort(withPort(host))
	_, portErr := strconv.ParseUint(port, 10, 16)
	return err != nil || portErr != nil || name == "" || strings.ContainsAny(name, " %")
}

func withPort(host string) string {
	if !strings.Contains(host, ":") || strings.HasSuffix(host, "]") {
		return host + ":27017"
	}
	return host
}

func (o *Options) check() error {
	for _, name := range []string{"tls", "ssl", "directconnection", "loadbalanced", "journal"} {
		if v := strings.ToLower(o.Values.Get(name)); o.Values.Has(name) && v != "true" && v != "false" {
			return fmt.Errorf("the connection string option %s must be true or false", name)
		}
	}
	switch mechanism := o.mechanism(); {
	case !slices.Contains([]string{"", "DEFAULT", "SCRAM-SHA-1", "SCRAM-SHA-256", "PLAIN", x509, aws, oidc}, mechanism):
		return fmt.Errorf("the authentication mechanism %s is not supported: use SCRAM-SHA-256, SCRAM-SHA-1, MONGODB-X509, MONGODB-AWS, MONGODB-OIDC or PLAIN", mechanism)
	case o.readMode() == "":
		return errors.New("readPreference must be primary, primaryPreferred, secondary, secondaryPreferred or nearest")
	case o.Values.Get("w") == "0":
		return errors.New("w=0 is not supported, because MongoDB would not report failed writes")
	case o.SRV && (len(o.Hosts) > 1 || strings.Contains(o.Hosts[0], ":")):
		return errors.New("mongodb+srv:// requires one host name without a port")
	}
	return nil
}

func (o *Options) mechanism() string { return strings.ToUpper(o.Values.Get("authmechanism")) }

func (o *Options) is(name string) bool { return strings.EqualFold(o.Values.Get(name), "true") }

func (o *Options) millis(name string, standard time.Duration) time.Duration {
	if n, err := strconv.ParseInt(o.Values.Get(name), 10, 32); err == nil && n > 0 {
		return time.Duration(n) * time.Millisecond
	}
	return standard
}

// readMode returns the read preference, or "" if it is invalid.
func (o *Options) readMode() string {
	for _, mode := range []string{"primary", "primaryPreferred", "secondary", "secondaryPreferred", "nearest"} {
		if strings.EqualFold(mode, cmp.Or(o.Values.Get("readpreference"), "primary")) {
			return mode
		}
	}
	return ""
}

// WriteConcern returns the write concern of the connection string. The default is a majority, so that
// a failover does not roll back an acknowledged write.
func (o *Options) WriteConcern() bson.Doc {
	concern := bson.D("w", cmp.Or(o.Values.Get("w"), "majority"))
	if n, err := strconv.Atoi(o.Values.Get("w")); err == nil {
		concern = bson.D("w", n)
	}
	if o.Values.Has("journal") {
		concern = concern.With("j", o.is("journal"))
	}
	return concern.With("wtimeout", o.millis("wtimeoutms", time.Minute).Milliseconds())
}

// TLS returns the TLS configuration, or nil. Any certificate setting enables TLS.
func (o *Options) TLS() (*tls.Config, error) {
	settings := map[string]string{
		"ssl.truststore.location": o.Values.Get("tlscafile"), "ssl.keystore.location": o.Values.Get("tlscertificatekeyfile"),
		"ssl.key.password": o.Values.Get("tlscertificatekeyfilepassword"),
	}
	for name, value := range o.Stores { //det:ok builds a map
		settings[name] = cmp.Or(value, settings[name])
	}
	enabled := o.SRV || settings["ssl.truststore.location"] != "" || settings["ssl.keystore.location"] != ""
	if o.Values.Has("tls") || o.Values.Has("ssl") {
		enabled = o.is("tls") || o.is("ssl")
	}
	if !enabled {
		return nil, nil
	}
	config, err := secure.Source{Read: o.readFile, Get: func(name string) (string, bool) {
		if name == "ssl.endpoint.identification.algorithm" { // an empty value disables the check
			return "", o.is("tlsallowinvalidhostnames") || o.is("sslinvalidhostnameallowed")
		}
		return settings[name], settings[name] != ""
	}}.Client()
	if err == nil && (o.is("tlsinsecure") || o.is("tlsallowinvalidcertificates")) {
		config.InsecureSkipVerify, config.VerifyConnection = true, nil
	}
	return config, err
}

// readFile reads a keystore or a truststore. The worker decides about the files of a connection string.
func (o *Options) readFile(name string) ([]byte, error) {
	if o.Host.ReadFile != nil && (name == o.Values.Get("tlscafile") || name == o.Values.Get("tlscertificatekeyfile")) {
		return o.Host.ReadFile(name)
	}
	return o.Host.Files.ReadFile(name)
}
