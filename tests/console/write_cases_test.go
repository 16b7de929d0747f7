package console

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/wait"
)

// writeCase is a dialog or a button that writes. Each function receives a name that is new in each trial, for the
// topic, group or other resource.
type writeCase struct {
	name string
	// routes lists the writes of one submission, as console/api registers them. Write them as string literals,
	// which TestEveryWriteHasCase searches for.
	routes []string
	// open creates the resource, visits its page, and opens and fills the dialog.
	open func(b *tab, name string)
	// submit is the label of the button that writes.
	submit string
	// applied reports whether the cluster has the change exactly once.
	applied func(name string) bool
	// interfere is another user's change while the dialog is open.
	interfere func(name string)
	// conflict is what the page shows instead of applying the change after interfere. If it is empty, the two
	// changes are independent, and the change must apply.
	conflict string
	// isShared reports that interfere makes the same change, so that applied cannot tell whose it is.
	isShared bool
}

// watchWrites records the page's writes. While window.loses is set, their responses are lost.
const watchWrites = `(() => {
	const original = window.fetch;
	Object.assign(window, {writes: [], pending: 0, loses: false});
	addEventListener('replayed', () => (window.replayed = true));
	window.fetch = async (url, init) => {
		const id = init?.headers?.['Idempotency-Key'];
		if (!id) return original(url, init);
		const path = new URL(url, location.href).pathname.replace(/.*\/api\/clusters\/[^/]+/, '');
		writes.push({id, method: init.method, path});
		pending++;
		try {
			const response = await original(url, init);
			if (!loses) return response;
			loses = false;
			await response.text();
			throw new TypeError('Failed to fetch');
		} finally {
			pending--;
		}
	};
	return true;
})()`

// tryWrites takes each case through Back, a double click, a retry after a lost response, and a concurrent change.
func (b *tab) tryWrites(cases []writeCase) {
	parent := b.t
	defer func() { b.t = parent }()
	for _, c := range cases {
		parent.Run(c.name, func(t *testing.T) {
			b.t = t
			b.tryBack(c)
			b.tryDoubleClick(c)
			b.tryRetry(c)
			b.tryConflict(c)
			b.checkNoErrors()
		})
	}
}

func (b *tab) begin(c writeCase, trial string) (name string) {
	b.t.Helper()
	name = strings.ReplaceAll(strings.ToLower(c.name), " ", "-") + "-" + trial
	c.open(b, name)
	evaluate[bool](b, watchWrites)
	return name
}

func (b *tab) tryBack(c writeCase) {
	name := b.begin(c, "back")
	b.back()
	b.dialogClosed()
	if evaluate[int](b, "writes.length") > 0 || c.applied(name) {
		b.t.Error("Back has applied the change")
	}
}

func (b *tab) tryDoubleClick(c writeCase) {
	name := b.begin(c, "twice")
	b.doubleClick(c.submit)
	b.awaitApplied(c, name)
	b.checkWrites(c)
}

func (b *tab) tryRetry(c writeCase) {
	name := b.begin(c, "retry")
	evaluate[bool](b, "window.loses = true")
	b.click(c.submit)
	b.see("will not be applied twice")
	b.click(c.submit)
	b.until("the first response", "window.replayed") // the action's own notification can replace the one about that
	b.awaitApplied(c, name)
	b.checkWrites(c)
}

func (b *tab) tryConflict(c writeCase) {
	name := b.begin(c, "conflict")
	c.interfere(name)
	b.click(c.submit)
	if c.conflict == "" {
		b.awaitApplied(c, name)
		return
	}
	b.until("the conflict "+c.conflict, fmt.Sprintf(
		`[...document.querySelectorAll('[role=alert], dialog .error')]`+
			`.some((e) => e.innerText.includes(%q))`, c.conflict))
	b.screenshot("conflict-" + name)
	if !c.isShared && c.applied(name) {
		b.t.Error("the change was applied despite the conflict")
	}
}

func (b *tab) awaitApplied(c writeCase, name string) {
	b.t.Helper()
	b.until("the responses", fmt.Sprintf("writes.length >= %d && pending === 0", len(c.routes)))
	wait.Contains(b.t, waitTimeout, ": true", func() string { return fmt.Sprint(name, " applied: ", c.applied(name)) })
}

// checkWrites checks that the page has used one ID for each route.
func (b *tab) checkWrites(c writeCase) {
	b.t.Helper()
	mux := http.NewServeMux()
	for _, route := range c.routes {
		mux.Handle(route, http.NotFoundHandler())
	}
	var got []string
	for _, w := range slices.Compact(evaluate[[]struct{ ID, Method, Path string }](b, "writes")) {
		_, route := mux.Handler(httptest.NewRequest(w.Method, w.Path, nil))
		got = append(got, route)
	}
	if !slices.Equal(got, c.routes) {
		b.t.Errorf("the page sent %s, want %q", evaluate[string](b, "JSON.stringify(writes)"), c.routes)
	}
}
