package console

import (
	"testing"
	"time"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/tests/framework/consoleapi"
)

const settleTimeout = 2 * time.Minute

// securedConsole is a console whose users authenticate. The tests of its ACLs are in tests/security, which make test runs.
type securedConsole struct {
	*node.ServiceProcess
	t     *testing.T
	admin *admin.Client
}

func startSecured(t *testing.T, brokers string) securedConsole {
	process, cluster := consoleapi.StartSecured(t, brokers)
	return securedConsole{ServiceProcess: process, t: t, admin: cluster}
}

func (c securedConsole) api() consoleapi.Console { return consoleapi.Console{T: c.t, URL: c.URL} }

func (c securedConsole) send(request string) string {
	c.t.Helper()
	return c.api().Send(request)
}

func (c securedConsole) expect(request, status, text string) {
	c.t.Helper()
	c.api().Expect(request, status, text)
}

func (c securedConsole) await(request, text string) {
	c.t.Helper()
	c.api().Await(request, text)
}
