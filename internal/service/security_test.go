package service_test

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/secure"
)

// secrets is a directory with a CA, certificates and password files.
type secrets struct {
	t   *testing.T
	dir string
	ca  *secure.Authority
}

func newSecrets(t *testing.T) *secrets {
	ca, err := secure.NewAuthority(rand.Reader, "ca", time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	s := &secrets{t, t.TempDir(), ca}
	s.write("ca.pem", string(ca.Certificate()))
	s.issue("server", "127.0.0.1")
	s.write("jetty", "\ufeffann: ann-word ,dev\r\ntom: MD5:5f4dcc3b5aa765d61d8327deb882cf99,ops,dev\r\nfred: OBF:1v2j1uum1xtv1zej1zer1xtn1uvk1v1v,dev\r\nbob: bob-word,guest\r\n")
	s.write("connect", "ann=a,b\n")
	s.write("crypt", "dick: CRYPT:adpexzg3FUZAk,dev\n")
	s.write("empty", "# no users\n")
	s.write("jaas", `Props { org.eclipse.jetty.jaas.spi.PropertyFileLoginModule required file="DIR/jetty" debug="false"; };
		KafkaConnect { org.apache.kafka.connect.rest.basic.auth.extension.PropertyFileLoginModule required file="DIR/connect"; };
		Directory { org.eclipse.jetty.jaas.spi.LdapLoginModule required hostname="ldap.test"; };`)
	return s
}

func (s *secrets) write(name, text string) {
	if err := os.WriteFile(filepath.Join(s.dir, name), []byte(strings.ReplaceAll(text, "DIR/", s.dir+"/")), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

func (s *secrets) issue(name string, hosts ...string) tls.Certificate {
	keys, err := s.ca.Issue(rand.Reader, name, hosts, time.Now(), time.Hour)
	if err != nil {
		s.t.Fatal(err)
	}
	s.write(name+".pem", string(keys))
	pair, _ := tls.X509KeyPair(keys, keys)
	return pair
}

// settings splits a list of settings at its spaces and expands the abbreviations.
func (s *secrets) settings(list string) []string {
	list = strings.NewReplacer("HTTPS", "listeners=https://127.0.0.1:0", "KEY", "ssl.keystore.location=DIR/server.pem", "TRUST", "ssl.truststore.location=DIR/ca.pem",
		"JAAS", "java.security.auth.login.config=DIR/jaas", "EXTENSION", "rest.extension.classes="+service.BasicExtension, "BASIC", "authentication.method=BASIC").Replace(list)
	return strings.Fields(strings.ReplaceAll(list, "DIR/", s.dir+"/"))
}

// replacement returns an open service with the settings that the registry and Connect add.
func replacement() service.Definition {
	def := open()
	def.Prefix = "kafkastore."
	def.Settings = []service.Setting{{Name: "rest.extension.classes", Kind: service.List, OneOf: []string{service.BasicExtension}}, {Name: "inter.instance.protocol"}}
	return def
}

// within runs f in a service that never contacts a cluster. It returns the error of the startup.
func within(t *testing.T, set []string, f func(*service.Host), adjust ...func(*service.Edges)) error {
	given := []properties.Property{{Name: "bootstrap.servers", Value: "unused.test:1"}}
	for _, text := range set {
		name, value, _ := strings.Cut(text, "=")
		given = append(given, properties.Property{Name: name, Value: value})
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	def := replacement()
	def.Run = func(_ context.Context, h *service.Host) error { f(h); cancel(); return nil }
	settings, _, err := service.Load(&def, given)
	if err != nil {
		return err
	}
	edges := service.Edges{
		Life: context.Background(), Clock: sysclock.New(), Dial: new(net.Dialer).DialContext, ReadFile: os.ReadFile, Logger: slog.New(slog.DiscardHandler),
		Listen: func(address string) (net.Listener, error) { return net.Listen("tcp", address) },
	}
	for _, change := range adjust {
		change(&edges)
	}
	return service.Run(ctx, &def, settings, edges)
}

func TestUnenforceableSettingsPreventStartup(t *testing.T) {
	s := newSecrets(t)
	for list, cause := range map[string]string{
		"ssl.client.authentication=REQUIRED KEY TRUST":                                            "require HTTPS",
		"listeners.https.ssl.client.auth=required":                                                "require HTTPS",
		"HTTPS KEY ssl.client.auth=true":                                                          "require a truststore",
		"HTTPS KEY TRUST ssl.client.authentication=yes":                                           "must be NONE, REQUESTED, REQUIRED",
		"HTTPS KEY TRUST listener.name.other.ssl.client.auth=true":                                "no HTTPS listener named other",
		"HTTPS KEY TRUST listener.name.https.authentication.method=X":                             "resembles a security setting",
		"HTTPS KEY TRUST ssl.client.authentification=REQUIRED":                                    `did you mean "ssl.client.authentication"`,
		"HTTPS KEY ssl.keystore.type=PKCS11":                                                      "must be PEM",
		"HTTPS KEY ssl.provider=BCJSSE":                                                           "ssl.provider",
		"ssl.truststore.location=DIR/missing":                                                     "no such file",
		"ssl.engine.factory.class=x":                                                              "unsupported value",
		"listener=https://127.0.0.1:0":                                                            `did you mean "listeners"`,
		"autentication.method=X":                                                                  "resembles",
		"SCHEMA_REGISTRY_AUTHENTICATION_METHOD=X":                                                 "resembles",
		"confluent.schema.registry.authorizer.class=x":                                            "resembles",
		"confluent.metadata.bootstrap.server.urls=x":                                              "resembles",
		"config.providers.file.param.allowed.paths=/a":                                            "resembles",
		"config.providers=file config.providers.file.param.allowed.paths=/a plugin.classloader=x": "",
		"public.key.path=x":                                                                       "resembles",
		"metadata.encoder.old.secret=x":                                                           "resembles",
		"value.converter.schema.registry.ssl.truststore.location=x":                               "resembles",
		"producer.sasl.jaas.config=x":                                                             "differs from sasl.jaas.config",
		"consumer.security.protocol=SSL":                                                          "differs from security.protocol",
		"kafkastore.bootstrap.servers=SSL://a.test:1":                                             "set kafkastore.security.protocol",
		"kafkastore.sasl.login.callback.handler.class=x":                                          "must be org.apache",
		"schema.registry.resource.extension.class=x":                                              "not supported",
		"rest.servlet.initializor.classes=x":                                                      "not supported",
		"authentication.skip.paths=/*":                                                            "not supported",
		"csrf.prevention.enable=true":                                                             "not supported",
		"dos.filter.enabled=true":                                                                 "not supported",
		"inter.instance.protocol=https":                                                           "no such listener",
		"response.http.headers.config=setDate":                                                    "must be",
		"rest.extension.classes=com.example.Guard":                                                "rest.extension.classes",
		"EXTENSION":                    "requires a password file",
		"BASIC":                        "requires a password file",
		"authentication.method=BEARER": "requires sasl.oauthbearer.expected.issuer",
		"authentication.roles=admin":   "requires a password file",
		"sasl.oauthbearer.expected.issuer=https://idp.test":             "requires authentication.method=BEARER",
		"moldau.sasl.oauthbearer.groups.claim.name=groups":              "requires sasl.oauthbearer.expected.issuer",
		"BASIC security.protocol=SASL_SSL sasl.mechanism=AWS_MSK_IAM":   "verifies no passwords",
		"sasl.client.callback.handler.class=x":                          "must be software.amazon",
		"moldau.http.password.file=DIR/jetty":                           "requires authentication.method=BASIC",
		"BASIC moldau.http.password.file=DIR/empty":                     "has no users",
		"BASIC moldau.http.password.file=DIR/crypt":                     "line 1: CRYPT",
		"BASIC JAAS authentication.realm=Directory":                     "other login modules are not supported",
		"BASIC JAAS authentication.realm=Missing":                       `no section "Missing"`,
		"csrf.prevention.enable=false resource.extension.class= port=1": "",
		"security.protocol=SSL producer.security.protocol=SSL TRUST producer.TRUST ssl.protocol=TLS kafkastore.sasl.kerberos.service.name=kafka": "",
	} {
		err := within(t, s.settings(list), func(*service.Host) {})
		if (err == nil) != (cause == "") || err != nil && !strings.Contains(err.Error(), cause) {
			t.Errorf("%s: got %v, want %q", list, err, cause)
		}
	}
}

func TestClientCertificatesAreRequired(t *testing.T) {
	s := newSecrets(t)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(s.ca.Certificate())
	for _, list := range []string{
		"HTTPS KEY TRUST ssl.client.authentication=REQUIRED", "HTTPS KEY TRUST ssl.client.auth=true ssl.client.authentication=NONE",
		"HTTPS listeners.https.KEY listeners.https.TRUST listeners.https.ssl.client.auth=required", "HTTPS KEY TRUST listener.name.https.ssl.client.authentication=REQUIRED",
		"listeners=http://127.0.0.1:0,Inner://127.0.0.1:0 listener.protocol.map=inner:https inter.instance.protocol=https KEY TRUST listener.name.Inner.ssl.client.auth=true",
	} {
		err := within(t, s.settings(list), func(h *service.Host) {
			for _, keys := range [][]tls.Certificate{nil, {newSecrets(t).issue("foreign")}, {s.issue("ann")}} {
				client := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, Certificates: keys}, DisableKeepAlives: true}}
				resp, err := client.Get(h.URL + "/healthz")
				if err == nil {
					resp.Body.Close()
				}
				if want := keys != nil && keys[0].Leaf.Subject.CommonName == "ann"; (err == nil) != want {
					t.Errorf("%s: got %v, want success %v", list, err, want)
				}
			}
		})
		if err != nil {
			t.Errorf("%s: %v", list, err)
		}
	}
}

func TestPasswordFiles(t *testing.T) {
	s := newSecrets(t)
	for list, callers := range map[string]map[string]int{
		"BASIC JAAS authentication.realm=Props authentication.roles=dev,admin": {
			"ann:ann-word": 200, "tom:password": 200, "fred:password": 200, "bob:bob-word": 401, "ann:wrong": 401, "eve:": 401, "tom:5f4dcc3b5aa765d61d8327deb882cf99": 401,
		},
		"BASIC moldau.http.password.file=DIR/jetty": {"bob:bob-word": 200, "bob:bob-word,guest": 401},
		"EXTENSION JAAS": {"ann:a,b": 200, "ann:a": 401, ":": 401},
	} {
		url, stop := start(t, replacement(), s.settings(list)...)
		for pair, want := range callers {
			if got, _ := call(t, "GET", url+"/x", nil, "Authorization: Basic "+base64.StdEncoding.EncodeToString([]byte(pair))); got != want {
				t.Errorf("%s: %s got status %d, want %d", list, pair, got, want)
			}
		}
		if got, _ := call(t, "GET", url+"/x", nil); got != http.StatusUnauthorized {
			t.Errorf("%s: an anonymous caller got status %d", list, got)
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
	}
}

// A peer at an IP address needs a certificate for that address.
func TestPeersAreVerified(t *testing.T) {
	s := newSecrets(t)
	err := within(t, s.settings("TRUST"), func(h *service.Host) {
		for name, keys := range map[string]tls.Certificate{"right": s.issue("a", "127.0.0.1"), "other host": s.issue("b", "other.test"), "other CA": newSecrets(t).issue("c", "127.0.0.1")} {
			peer := httptest.NewUnstartedServer(http.NotFoundHandler())
			peer.TLS, peer.Config.ErrorLog = &tls.Config{Certificates: []tls.Certificate{keys}}, slog.NewLogLogger(slog.DiscardHandler, 0)
			peer.StartTLS()
			for _, client := range []*http.Client{h.Peers(), h.HTTP()} {
				resp, err := client.Get(peer.URL)
				if err == nil {
					resp.Body.Close()
				}
				if (name == "right") != (err == nil) || err != nil && !errors.As(err, new(*tls.CertificateVerificationError)) {
					t.Errorf("%s: got %v", name, err)
				}
			}
			peer.Close()
		}
	})
	if err != nil {
		t.Error(err)
	}
}

func TestResponseHeaders(t *testing.T) {
	set := []string{"hsts.header.enable=true", `response.http.headers.config="add Cache-Control: no-cache, no-store", set X-Frame-Options: DENY`}
	err := within(t, set, func(h *service.Host) {
		resp, err := http.Get(h.URL + "/healthz")
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if h := resp.Header; h.Get("Cache-Control") != "no-cache, no-store" || h.Get("X-Frame-Options") != "DENY" || h.Get("Strict-Transport-Security") == "" {
			t.Errorf("got %v", h)
		}
	})
	if err != nil {
		t.Error(err)
	}
}
