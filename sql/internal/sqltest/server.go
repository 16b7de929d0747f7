// Package sqltest runs SQL servers in the process of a test, and calls their REST API.
package sqltest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/sql"
	"github.com/moldau/moldau/sql/internal/engine"
	"github.com/moldau/moldau/sql/internal/pgwire"
	"github.com/moldau/moldau/sql/internal/rest"
)

// Server is a running server.
type Server struct {
	URL    string
	Engine *engine.Engine
	Client *http.Client
	// Postgres is the address for PostgreSQL clients. It is empty unless the settings have one.
	Postgres string

	cancel context.CancelFunc
	done   chan error
}

// Start starts a server on a free loopback port, with settings given as name=value. It keeps all
// state in memory. The server writes its log to log.
func Start(brokers []string, log io.Writer, settings ...string) (*Server, error) {
	var given []properties.Property
	for _, text := range append([]string{"bootstrap.servers=" + strings.Join(brokers, ","), "listeners=http://127.0.0.1:0", "moldau.sql.postgres.listener=none", "ksql.streams.default.dsl.store=in_memory"}, settings...) {
		name, value, _ := strings.Cut(text, "=")
		given = append(given, properties.Property{Name: name, Value: value})
	}
	s, def := &Server{done: make(chan error, 1), Client: &http.Client{Transport: &http.Transport{}}}, sql.Service()
	def.Run = func(ctx context.Context, h *service.Host) (err error) {
		if s.Engine, err = engine.New(h, rest.Peers{Client: h.Peers()}); err != nil {
			return err
		}
		return s.Engine.Run(ctx, func(ctx context.Context) error {
			postgres, err := pgwire.Listen(h, s.Engine)
			if err != nil {
				return err
			}
			defer postgres.Start(ctx)()
			s.Postgres = postgres.Address()
			h.Ready()
			return h.Serve(ctx, rest.Handler(s.Engine, h.Clock, s.Postgres))
		})
	}
	loaded, _, err := service.Load(&def, given)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	s.cancel = cancel
	ready := make(chan string, 1)
	go func() {
		s.done <- service.Run(ctx, &def, loaded, service.Edges{
			Life: context.Background(), Clock: sysclock.New(), Entropy: sysclock.Entropy{}, Dial: new(net.Dialer).DialContext, ReadFile: os.ReadFile,
			Listen: func(address string) (net.Listener, error) { return net.Listen("tcp", address) }, Hostname: "localhost",
			Logger: slog.New(slog.NewTextHandler(log, nil)), Told: func(url string) { ready <- url }, Getenv: func(string) string { return "" },
		})
	}()
	select {
	case s.URL = <-ready:
		return s, nil
	case err := <-s.done:
		cancel()
		return nil, errors.Join(errors.New("the server did not start"), err)
	}
}

// Stop stops the server. It may be called again.
func (s *Server) Stop() error {
	s.Client.CloseIdleConnections()
	s.cancel()
	err := <-s.done
	s.done <- err
	return err
}

// Post sends a JSON body. The caller closes the response's body.
func (s *Server) Post(ctx context.Context, path, accept string, body any) (*http.Response, error) {
	data, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, s.URL+path, bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/vnd.ksql.v1+json")
	req.Header.Set("Accept", accept)
	return s.Client.Do(req)
}
