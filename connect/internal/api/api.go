package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/connect/internal/herder"
	"github.com/moldau/moldau/connect/internal/loglevel"
	"github.com/moldau/moldau/connect/internal/monitor"
	"github.com/moldau/moldau/internal/security/denial"
	"github.com/moldau/moldau/internal/service"
)

// Config holds the dependencies of the REST API. Levels and Monitor are optional.
type Config struct {
	Herder    *herder.Herder
	HTTP      *http.Client // used to reach the leader
	Logger    *slog.Logger
	ClusterID string
	Version   string
	Levels    *loglevel.Levels
	Monitor   *monitor.Monitor
}

type api struct {
	Config
	mux *http.ServeMux
}

// forwardedHeader marks a request that another worker has forwarded.
const forwardedHeader = "X-Moldau-Connect-Forwarded"

// New returns the HTTP handler of the REST API.
func New(c Config) http.Handler {
	if c.Levels == nil {
		c.Levels = loglevel.New(c.Logger.Handler(), func(string) []string { return nil })
		c.Logger = c.Levels.Logger()
	}
	if c.Monitor == nil {
		c.Monitor = monitor.New(c.Herder)
	}
	a := &api{Config: c, mux: http.NewServeMux()}
	a.route("GET /{$}", a.root)
	a.route("GET /health", func(*http.Request) (int, any, error) {
		return http.StatusOK, map[string]string{"status": "healthy", "message": "Worker has completed startup and is ready to handle requests."}, nil
	})
	a.route("GET /connectors", a.list)
	a.route("POST /connectors", a.create)
	a.route("GET /connectors/{name}", a.info)
	a.route("DELETE /connectors/{name}", a.remove)
	a.route("GET /connectors/{name}/config", a.config)
	a.route("PUT /connectors/{name}/config", a.putConfig)
	a.route("PATCH /connectors/{name}/config", a.patchConfig)
	a.route("GET /connectors/{name}/status", a.status)
	a.route("POST /connectors/{name}/restart", a.restart)
	a.route("PUT /connectors/{name}/pause", a.target)
	a.route("PUT /connectors/{name}/resume", a.target)
	a.route("PUT /connectors/{name}/stop", a.target)
	a.route("GET /connectors/{name}/tasks", a.tasks)
	a.route("GET /connectors/{name}/tasks/{task}/status", a.taskStatus)
	a.route("POST /connectors/{name}/tasks/{task}/restart", a.restartTask)
	a.route("GET /connectors/{name}/metrics", a.metrics)
	a.route("GET /connectors/{name}/topics", a.topics)
	a.route("PUT /connectors/{name}/topics/reset", a.resetTopics)
	a.route("GET /connectors/{name}/offsets", a.offsets)
	a.route("PATCH /connectors/{name}/offsets", a.alterOffsets)
	a.route("DELETE /connectors/{name}/offsets", a.resetOffsets)
	a.route("GET /connector-plugins", a.plugins)
	a.route("GET /connector-plugins/{plugin}/config", a.pluginConfig)
	a.route("PUT /connector-plugins/{plugin}/config/validate", a.validate)
	a.route("GET /admin/loggers", a.loggers)
	a.route("GET /admin/loggers/{logger}", a.logger)
	a.route("PUT /admin/loggers/{logger}", a.setLevel)
	a.mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		service.Refuse(w, http.StatusNotFound, http.StatusNotFound, "HTTP 404 Not Found")
	})
	return a.mux
}

// handler handles a request. It returns the status and the value to encode as the body, or nil for
// no body.
type handler func(r *http.Request) (status int, body any, err error)

func (a *api) route(pattern string, h handler) {
	reads := strings.HasPrefix(pattern, "GET ")
	here := reads || strings.Contains(pattern, "/validate") // validation changes nothing, but sends secrets to the servers named in the request
	levels := strings.Contains(pattern, "/admin/loggers")
	serve := func(w http.ResponseWriter, r *http.Request) {
		r.Pattern = pattern // the same route in metrics, with or without a trailing slash
		if !reads && !strings.Contains(pattern, "/validate") {
			auditChange(r, r.PathValue("name"))
		}
		if err := a.authorize(r.Context(), !reads); err != nil {
			a.writeError(w, err)
			return
		}
		if !here && (!levels || isClusterScope(r)) {
			if to, self := a.Herder.AwaitLeader(r.Context()); !self {
				a.forward(w, r, to)
				return
			}
		}
		status, body, err := h(r)
		if err == nil && reads && a.authorize(r.Context(), true) != nil {
			body, err = a.masked(body)
		}
		if err != nil {
			a.writeError(w, err)
			return
		}
		if body == nil {
			w.WriteHeader(status)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		e := json.NewEncoder(w)
		e.SetEscapeHTML(false)
		_ = e.Encode(body) // fails only if the client has disconnected
	}
	a.mux.HandleFunc(pattern, serve)
	if !strings.HasSuffix(pattern, "/{$}") {
		a.mux.HandleFunc(pattern+"/{$}", serve)
	}
}

func (a *api) writeError(w http.ResponseWriter, err error) {
	var known *herder.Error
	if errors.As(err, &known) {
		service.Refuse(w, known.Status, known.Status, known.Message)
		return
	}
	service.Refuse(w, http.StatusInternalServerError, http.StatusInternalServerError, err.Error())
}

func statusError(status int, format string, args ...any) error {
	return &herder.Error{Status: status, Message: fmt.Sprintf(format, args...)}
}

// authorize checks the caller's ACLs with the cluster. Read on the config topic allows viewing
// connectors, and Write allows changing them.
func (a *api) authorize(ctx context.Context, change bool) error {
	caller := service.CallerOf(ctx)
	if caller == nil {
		return nil
	}
	operation := kmsg.ACLOperationRead
	if change {
		operation = kmsg.ACLOperationWrite
	}
	may, err := caller.May(ctx, operation, a.Herder.Configs.Topic)
	if err == nil && !may {
		missing := denial.Permission{User: caller.Name, Operation: acl.Operation(operation), Resource: acl.Topic, Name: a.Herder.Configs.Topic}
		return statusError(http.StatusForbidden, "%s", missing.NotAuthorized())
	}
	return err
}

// forward proxies a request to the leader.
func (a *api) forward(w http.ResponseWriter, r *http.Request, to string) {
	leader, err := url.Parse(to)
	if to == "" || err != nil || r.Header.Get(forwardedHeader) != "" {
		service.Refuse(w, http.StatusConflict, http.StatusConflict, a.Herder.NoLeader())
		return
	}
	proxy := &httputil.ReverseProxy{
		Transport: a.HTTP.Transport,
		Rewrite: func(p *httputil.ProxyRequest) {
			p.SetURL(leader)
			p.Out.Header.Set(forwardedHeader, "1")
			for _, name := range []string{"Origin", "Referer", "Cookie", "Sec-Fetch-Site", "Sec-Fetch-Mode", "Sec-Fetch-Dest"} {
				p.Out.Header.Del(name) // already checked by this worker
			}
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			a.Logger.Warn("cannot reach the leader", "leader", to, "error", err)
			service.Refuse(w, http.StatusInternalServerError, http.StatusInternalServerError, "IO Error trying to forward REST request: "+err.Error())
		},
	}
	proxy.ServeHTTP(w, r)
}

// read decodes a JSON request body.
func read(r *http.Request, into any) error {
	if err := json.NewDecoder(r.Body).Decode(into); err != nil {
		return statusError(http.StatusBadRequest, "invalid request body: %v", err)
	}
	return nil
}

func (a *api) root(*http.Request) (int, any, error) {
	return http.StatusOK, struct {
		Version   string `json:"version"`
		Commit    string `json:"commit"`
		ClusterID string `json:"kafka_cluster_id"`
	}{a.Version, "moldau", a.ClusterID}, nil
}
