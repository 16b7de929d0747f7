package console

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/chromedp"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// editorRoot is a JavaScript expression for the shadow root of the SQL editor.
const editorRoot = `document.querySelector('.sql-editor').shadowRoot`

// enterSQL replaces the text of the editor, and puts the cursor at a position. The page's variable
// editorView then holds the editor.
func (b *tab) enterSQL(text string, cursor int) {
	b.t.Helper()
	b.until("the editor", "!!"+editorRoot)
	b.do(chromedp.Evaluate[chromedp.Void](fmt.Sprintf(`import(%q).then(({ EditorView }) => {
		window.editorView = EditorView.findFromDOM(%s.querySelector('.cm-editor'));
		editorView.dispatch({ changes: { from: 0, to: editorView.state.doc.length, insert: %q }, selection: { anchor: %d } });
		editorView.focus();
	})`, b.base+"/third-party/codemirror.js", editorRoot, text, cursor), chromedp.EvalAwaitPromise))
}

func TestSQLEditor(t *testing.T) {
	peer.Heavy(t)
	l := startWithSQL(t)
	l.script("CREATE STREAM `web-log` (id BIGINT KEY, `=<i>` STRING, amount DECIMAL(30,2), ids ARRAY<BIGINT>) WITH (KAFKA_TOPIC='clicks', VALUE_FORMAT='JSON', PARTITIONS=1);" +
		"INSERT INTO `web-log` (ROWTIME, id, `=<i>`, amount, ids) VALUES (1751365800000, 1234567890123456789, '=1;@\"č\"', -1234567890123456789012.50, ARRAY[9007199254740993]);" +
		"CREATE TABLE minutes AS SELECT id, COUNT(*) AS n FROM `web-log` WINDOW TUMBLING (SIZE 1 MINUTE) GROUP BY id;" +
		"CREATE TABLE visits AS SELECT id, COUNT(*) AS n FROM `web-log` WINDOW SESSION (1 MINUTE) GROUP BY id;")
	b := open(t, l.console)
	b.visit("topics")
	b.until("no editor on other pages", `!performance.getEntries().some((e) => e.name.includes('codemirror'))`)
	b.until("record violations", `(window.violations = [], addEventListener('securitypolicyviolation', (e) => violations.push(e.violatedDirective)), true)`)
	b.press("SQL")
	b.see("VISITS")
	b.completeSQL()
	b.exportSQL()

	b.runSQL("SELECT * FROM minutes EMIT CHANGES LIMIT 1;")
	b.until("window bounds as times", `/^2025-07-0\d \d\d:\d\d:00.000 UTC/.test(document.querySelector('[title="1751365860000"]').textContent)`)
	b.see("Done.")
	b.screenshot("sql-windows")
	for _, text := range []string{"DEFINE pin = 'opensesame';", "CREATE SINK CONNECTOR c WITH ('pin'='opensesame');", "CREATE SINK CONECTOR c WITH ('pin'='opensesame');", "SET 'ssl.key.password'='opensesame';"} {
		b.runSQL(text)
		b.until("the end of the script",
			`/Done|Failed/.test(document.querySelector('.sql [role=status]').textContent)`)
	}
	b.until("no secret in the session", `((text) => text.includes('${pin}') && !text.includes('opensesame'))(
		document.querySelector('.sql-session').textContent)`)
	b.until("no violation and no stored secret", `!violations.length && !JSON.stringify([localStorage, sessionStorage, location.href]).includes('opensesame')`)
	b.visit("sql")
	b.press("History")
	b.screenshot("sql-history")
	b.press("SELECT * FROM `web-log`")
	b.until("the statement in the editor", editorRoot+`.textContent.includes('<b>')`)
	b.do(chromedp.Evaluate[chromedp.Void](`import('/sql-history.js').then((m) => m.showHistory({ cluster: 'this cluster', user: 'petr' }))`, chromedp.EvalAwaitPromise))
	b.see("No statements yet.")
	b.press("Close")
	b.press("History")
	b.press("Clear history")
	b.press("History")
	b.see("No statements yet.")

	b.press("Close")
	b.keepSession()
	b.keepDraft()

	for topic, end := range map[string]string{"MINUTES": "10:31", "VISITS": "10:30"} {
		l.awaitAPI("/topics/"+topic+"/records?q=key%3D1234567890123456789", `{\"key\":\"1234567890123456789\",\"windowStart\":\"2025-07-01T10:30:00Z\",\"windowEnd\":\"2025-07-01T`+end)
	}
	b.checkNoErrors()
}

// keepSession runs SET and DEFINE alone, and then uses them on a later visit.
func (b *tab) keepSession() {
	const query = "SELECT '${word}' + '!' AS greeting FROM `web-log` EMIT CHANGES LIMIT 1;"
	b.runSQL("SET 'auto.offset.reset'='earliest';")
	b.see("auto.offset.reset = earliest")
	b.until("the start", `document.querySelector('.sql select').value === 'earliest'`)
	b.runSQL("DEFINE word = 'ahoj';")
	b.see("${word}")
	b.press("Topics")
	b.see("Create topic")
	b.press("SQL")
	b.see("${word}")
	b.runSQL(query)
	b.see("ahoj!")
	b.screenshot("sql-session")
	b.runSQL("UNSET 'auto.offset.reset';")
	b.until("the default start", `document.querySelector('.sql select').value === ''`)
	b.click("×")
	b.until("an empty session", `!document.querySelector('.sql-session').textContent`)
}

// keepDraft follows a link with a statement to the editor, and then returns with Back.
func (b *tab) keepDraft() {
	const both = `/^-- draft\s*SHOW TOPICS;$/.test([...` + editorRoot +
		`.querySelectorAll('.cm-line')].map((e) => e.textContent).join('').trim())`
	b.enterSQL("-- draft", 0)
	evaluate[bool](b, `import('/page.js').then((page) => (page.navigate('/sql?q=SHOW TOPICS;'), true))`)
	b.until("the draft and the linked statement", both)
	b.press("Topics")
	b.see("Create topic")
	evaluate[bool](b, "(history.back(), true)")
	b.until("the same text", both)
}

// completeSQL types the start of each kind of name, and accepts the first suggestion.
func (b *tab) completeSQL() {
	for _, c := range []struct{ before, typed, after, want string }{
		{"", "sele", "", "SELECT"},
		{"SELECT ", "1/ucas", "", "1/UCASE"},
		{"SELECT * FROM ", "vis", "", "VISITS"},
		{"SELECT * FROM ", "min", "", "`MINUTES`"}, // also a keyword
		{"SELECT * FROM ", "`w", "", "`web-log`"},
		{"SELECT ", "m.windows", " FROM minutes m", "m.WINDOWSTART"},
		{"-- totals\nSELECT 'a;', ", "amo", " FROM `web-log`;", "AMOUNT"},
	} {
		b.enterSQL(c.before+c.after, len(c.before))
		b.do(chromedp.KeyEvent(c.typed))
		b.until("complete "+c.typed, fmt.Sprintf(`(editorView.contentDOM.dispatchEvent(new KeyboardEvent('keydown', { key: 'Tab' })), editorView.state.doc.toString() === %q)`, c.before+c.want+c.after))
	}
	b.do(chromedp.KeyEvent(", i"))
	b.until("suggestions", `!!`+editorRoot+`.querySelector('[role=option]')`)
	b.until("three colors", `new Set([...`+editorRoot+`.querySelectorAll('.cm-line span')].map((e) => getComputedStyle(e).color)).size >= 3`)
	b.screenshot("sql-completion")
}

// exportSQL downloads a result in both formats.
func (b *tab) exportSQL() {
	dir := b.t.TempDir()
	if _, err := chromedp.CallBrowser(b.ctx, browser.SetDownloadBehavior, browser.SetDownloadBehaviorParams{Behavior: browser.SetDownloadBehaviorBehaviorAllow, DownloadPath: dir}); err != nil {
		b.t.Fatal(err)
	}
	b.fill("Where new queries start", "earliest")
	b.runSQL("SELECT * FROM `web-log`; -- <b>")
	b.see("Done.")
	for _, c := range [][3]string{
		{"CSV", "result.csv", "\ufeff" + `"ID","'=<i>","AMOUNT","IDS"` + "\r\n" + `1234567890123456789,"'=1;'@""č""",-1234567890123456789012.50,"[9007199254740993]"` + "\r\n"},
		{"JSON", "result.json", "[\n" + `{"ID":1234567890123456789,"=<i>":"=1;@\"č\"","AMOUNT":-1234567890123456789012.50,"IDS":[9007199254740993]}` + "\n]\n"},
	} {
		b.press("Export as " + c[0])
		wait.For(b.t, waitTimeout, func() error {
			got, err := os.ReadFile(filepath.Join(dir, c[1]))
			return wait.Expect(string(got) == c[2], "got %q (%v), want %q", got, err, c[2])
		})
	}
}
