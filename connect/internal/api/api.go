package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/connect/internal/herder"
	"github.com/moldau/moldau/connect/internal/loglevel"
	"github.com/moldau/moldau/connect/internal/monitor"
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
	mux    *http.ServeMux
	access service.Connectors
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
	a := &api{Config: c, mux: http.NewServeMux(), access: service.ConnectorsOf(c.Herder.Configs.Topic)}
	a.route("GET /{$}", a.requires(acl.Read, a.root))
	a.route("GET /health", a.requires(acl.Read, health))
	a.route("GET /connectors", a.admitList)
	a.route("POST /connectors", a.admitCreate)
	a.route("GET /connectors/{name}", a.requires(acl.Read, a.info))
	a.route("DELETE /connectors/{name}", a.requires(acl.Delete, a.remove))
	a.route("GET /connectors/{name}/config", a.requires(acl.Read, a.config))
	a.route("PUT /connectors/{name}/config", a.admitPut)
	a.route("PATCH /connectors/{name}/config", a.admitPatch)
	a.route("GET /connectors/{name}/status", a.requires(acl.Read, a.status))
	a.route("POST /connectors/{name}/restart", a.requires(acl.Alter, a.restart))
	a.route("PUT /connectors/{name}/pause", a.requires(acl.Alter, a.target))
	a.route("PUT /connectors/{name}/resume", a.requires(acl.Alter, a.target))
	a.route("PUT /connectors/{name}/stop", a.requires(acl.Alter, a.target))
	a.route("GET /connectors/{name}/tasks", a.requires(acl.Read, a.tasks))
	a.route("GET /connectors/{name}/tasks/{task}/status", a.requires(acl.Read, a.taskStatus))
	a.route("POST /connectors/{name}/tasks/{task}/restart", a.requires(acl.Alter, a.restartTask))
	a.route("GET /connectors/{name}/metrics", a.requires(acl.Read, a.metrics))
	a.route("GET /connectors/{name}/topics", a.requires(acl.Read, a.topics))
	a.route("PUT /connectors/{name}/topics/reset", a.requires(acl.Alter, a.resetTopics))
	a.route("GET /connectors/{name}/offsets", a.requires(acl.Read, a.offsets))
	a.route("PATCH /connectors/{name}/offsets", a.requires(acl.Alter, a.alterOffsets))
	a.route("DELETE /connectors/{name}/offsets", a.requires(acl.Alter, a.resetOffsets))
	a.route("GET /connector-plugins", anyCaller(a.plugins))
	a.route("GET /connector-plugins/{plugin}/config", anyCaller(a.pluginConfig))
	a.route("PUT /connector-plugins/{plugin}/config/validate", a.admitValidation)
	a.route("GET /admin/loggers", a.requires(acl.Read, a.loggers))
	a.route("GET /admin/loggers/{logger}", a.requires(acl.Read, a.logger))
	a.route("PUT /admin/loggers/{logger}", a.requires(acl.Alter, a.setLevel))
	a.mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		service.Refuse(w, http.StatusNotFound, http.StatusNotFound, "HTTP 404 Not Found")
	})
	return a.mux
}

// handler handles a request. It returns the status and the value to encode as the body, or nil for
// no body.
type handler func(r *http.Request) (status int, body any, err error)

func (a *api) route(pattern string, admit admission) {
	reads := strings.HasPrefix(pattern, "GET ")
	here := reads || strings.Contains(pattern, "/validate") // validation changes nothing
	levels := strings.Contains(pattern, "/admin/loggers")
	serve := func(w http.ResponseWriter, r *http.Request) {
		r.Pattern = pattern // the same route in metrics, with or without a trailing slash
		if !reads && !strings.Contains(pattern, "/validate") {
			auditChange(r, r.PathValue("name"))
		}
		h, err := admit(r)
		if err != nil {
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
		if err == nil && body != nil {
			body, err = a.masked(r, body)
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
	if errors.As(err, new(*service.DeniedError)) || errors.Is(err, service.ErrUnlistedTopics) {
		err = statusError(http.StatusForbidden, "%v", err)
	}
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

func health(*http.Request) (int, any, error) {
	const message = "Worker has completed startup and is ready to handle requests."
	return http.StatusOK, map[string]string{"status": "healthy", "message": message}, nil
}

func (a *api) root(*http.Request) (int, any, error) {
	return http.StatusOK, struct {
		Version   string `json:"version"`
		Commit    string `json:"commit"`
		ClusterID string `json:"kafka_cluster_id"`
	}{a.Version, "moldau", a.ClusterID}, nil
}
