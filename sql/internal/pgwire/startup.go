package pgwire

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/moldau/moldau/internal/service"
)

const (
	// startupTimeout is how long a client may take to authenticate.
	startupTimeout = 30 * time.Second
	// secretBytesMax is the maximum size of a password or token.
	secretBytesMax = 64 << 10
	// negotiationsMax is the maximum number of messages up to the startup message: one request for each
	// kind of encryption, and that message.
	negotiationsMax = 3
	// route is the name of the statements in the request log, the audit log and the metrics.
	route = "postgres"
)

// start negotiates TLS and authenticates the client.
func (c *conn) start() error {
	_ = c.socket.SetReadDeadline(c.after(startupTimeout)) // a closed socket fails the next read
	startup, err := c.negotiate()
	if err != nil {
		return err
	}
	c.reader.kindBytes = 1
	if c.server.endpoint.RequiresTLS && c.login.TLS == nil {
		if c.server.endpoint.TLS == nil {
			return errorf(codeAuthorization, "the cluster requires TLS for passwords, but this server has no certificate: give the server an https listener")
		}
		return errorf(codeAuthorization, "the server requires TLS: set sslmode=require or sslmode=verify-full")
	}
	names := slices.Sorted(maps.Keys(startup.Parameters))
	extensions := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !strings.HasPrefix(name, "_pq_.") })
	if startup.ProtocolVersion != pgproto3.ProtocolVersion30 || len(extensions) > 0 {
		c.wire.Send(&pgproto3.NegotiateProtocolVersion{NewestMinorProtocol: pgproto3.ProtocolVersion30, UnrecognizedOptions: extensions})
	}
	c.login.User = startup.Parameters["user"]
	user, err := c.authenticate()
	if err == nil {
		err = c.server.register(c)
	}
	if err != nil {
		return err
	}
	c.settings = newSettings(user, startup.Parameters["database"], strconv.Itoa(int(c.id)))
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return slices.Contains(extensions, name) }) {
		if err := c.configure(name, startup.Parameters[name]); err != nil {
			return err
		}
	}
	c.settings.initial = maps.Clone(c.settings.current)
	c.wire.Send(&pgproto3.AuthenticationOk{})
	c.report()
	c.wire.Send(&pgproto3.BackendKeyData{ProcessID: c.id, SecretKey: c.secret[:]})
	_ = c.socket.SetReadDeadline(time.Time{})
	return c.ready()
}

// negotiate returns the startup message. It returns io.EOF after a cancel request.
func (c *conn) negotiate() (*pgproto3.StartupMessage, error) {
	for range negotiationsMax {
		message, err := c.wire.ReceiveStartupMessage()
		if err != nil {
			return nil, errorf(codeProtocol, "this port serves PostgreSQL's protocol: %v", err)
		}
		switch m := message.(type) {
		case *pgproto3.StartupMessage:
			return m, nil
		case *pgproto3.CancelRequest:
			c.server.cancel(m)
			return nil, io.EOF
		}
		if _, ok := message.(*pgproto3.SSLRequest); ok && c.server.endpoint.TLS != nil && c.login.TLS == nil {
			err = c.startTLS()
		} else {
			_, err = c.socket.Write([]byte{'N'})
		}
		if err != nil {
			return nil, err
		}
	}
	return nil, errorf(codeProtocol, "the client sent no startup message")
}

func (c *conn) startTLS() error {
	if _, err := c.socket.Write([]byte{'S'}); err != nil {
		return err
	}
	secured := tls.Server(c.socket, c.server.endpoint.TLS)
	if err := secured.HandshakeContext(c.ctx); err != nil {
		return err
	}
	c.use(secured) // discards any plain text that followed the request
	c.login.TLS = new(secured.ConnectionState())
	return nil
}

// authenticate verifies the client's credentials, and returns the name of the user. The client must
// send its password as it is, because only the cluster can verify it.
func (c *conn) authenticate() (user string, err error) {
	if c.server.endpoint.RequiresSecret {
		c.wire.Send(&pgproto3.AuthenticationCleartextPassword{})
		c.wire.SetMaxBodyLen(secretBytesMax)
		if err := errors.Join(c.wire.SetAuthType(pgproto3.AuthTypeCleartextPassword), c.flush()); err != nil {
			return "", err
		}
		message, err := c.wire.Receive()
		if err != nil {
			return "", err
		}
		password, ok := message.(*pgproto3.PasswordMessage)
		if !ok {
			return "", errorf(codeProtocol, "the client sent no password")
		}
		c.login.Secret = password.Password
	}
	user = c.login.User
	err = c.call(c.ctx, func(ctx context.Context) int {
		if caller := service.CallerOf(ctx); caller != nil && caller.Name != "" {
			user = caller.Name
		}
		return http.StatusOK
	})
	return user, err
}

// call calls handle as the connection's user.
func (c *conn) call(ctx context.Context, handle func(context.Context) (status int)) error {
	switch err := c.server.host.Call(ctx, c.login, route, handle); {
	case errors.Is(err, service.ErrUnauthenticated):
		return errorf(codePassword, "authentication failed for the user %.100q", c.login.User)
	case err != nil:
		return errorf(codeSystem, "%v", err)
	}
	return nil
}

// configure applies a parameter of the startup message. The parameter options holds further ones, each
// as -c name=value or --name=value.
func (c *conn) configure(name, value string) error {
	switch name {
	case "user", "database":
		return nil
	case "options":
		for option := range strings.FieldsSeq(strings.ReplaceAll(value, `\ `, "\x00")) {
			name, value, ok := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(option, "--"), "-c"), "=")
			if !ok {
				continue
			}
			if err := c.Set(name, strings.ReplaceAll(value, "\x00", " ")); err != nil {
				return err
			}
		}
		return nil
	case "client_encoding": // the server reports UTF8, and clients adopt that
		return nil
	}
	return c.Set(name, value)
}
