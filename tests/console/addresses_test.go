package console

import (
	"fmt"
	"net/url"

	"github.com/chromedp/chromedp"
)

// followAddresses opens current, old and unknown addresses of a console behind a proxy.
func (b *tab) followAddresses() {
	b.t.Helper()
	for _, c := range []struct{ address, shows, becomes string }{
		{"", "Unknown: Topic _schemas", "/overview"},
		{"/this%20cluster/topics/orders/partitions?a=b", "In-sync replicas", "/topics/orders/partitions?a=b"},
		{"/#/this%20cluster/topics?q=pay", "1 topic", "/topics?q=pay"},
		{"/groups/a%2F..%2F..%2Fapp.js", "Reset offsets", "/groups/a%2F..%2F..%2Fapp.js"},
		{"/nowhere/topics", "There is no page or cluster named “nowhere”.", "/nowhere/topics"},
	} {
		b.do(chromedp.Navigate(b.base + c.address))
		b.see(c.shows)
		b.until("the address "+c.becomes, fmt.Sprintf(`location.href === %q && !document.body.innerHTML.includes('this%%20cluster')`, b.base+c.becomes))
	}
}

// useTimeZones checks that the page and its filters use the same zone. The browser is in Prague,
// and the topic has one record from 2025-07-01 10:30 UTC.
func (b *tab) useTimeZones(topic string) {
	b.t.Helper()
	const noon = `time >= "2025-07-01 12:30" and time < "2025-07-01 12:31"`
	b.visit("topics", topic)
	b.see("2025-07-01 12:30:00.000 UTC+2")
	b.fill("Filter", noon)
	b.press("Search")
	b.until("the zone in the URL", `location.search.includes('tz=Europe%2FPrague')`)
	b.see("2025-07-01 12:30:00.000 UTC+2")
	b.fill("Time zone", "UTC")
	b.see("No messages match.")
	b.fill("Time zone", "Europe/Prague")
	b.see("1 found")

	b.fill("Filter", "")
	b.press("From timestamp")
	b.fill("Timestamp or offset", "2025-07-01T12:31")
	b.press("Search")
	b.see("No messages at or after this position.")
	b.until("the position in UTC", `new URLSearchParams(location.search).get('at') === '2025-07-01T10:31:00.000Z'`)
	b.fill("Time zone", "UTC")
	b.until("the converted position", `document.querySelector('[type=datetime-local]').value === '2025-07-01T10:31'`)
	b.fill("Time zone", "Europe/Prague")

	b.visit("topics", topic) // the change of zone replaces the form
	b.fill("Filter", `value.at > "2025-07-01 12:30"`)
	b.press("Search")
	b.until("the zone of a field's timestamp", `location.search.includes('tz=Europe%2FPrague')`)

	const repeated = "2025-10-26T00:30:00.000Z" // 02:30 occurs twice in Prague on that day
	b.do(chromedp.Navigate(b.at("topics", topic) + "?from=time&at=" + repeated))
	b.see("No messages at or after this position.")
	b.until("the same position", fmt.Sprintf(`new URLSearchParams(location.search).get('at') === %q`, repeated))

	for query, shows := range map[string]string{
		"q=" + url.QueryEscape(`time = "2025-07-01 10:30"`):                     "2025-07-01 10:30:00.000 UTC\t",
		"q=" + url.QueryEscape(`time = "2025-07-01 12:30:00.000 UTC+2"`):        "1 found",
		"tz=America/St_Johns&q=" + url.QueryEscape(`time = "2025-07-01 08:00"`): "2025-07-01 08:00:00.000 UTC-2:30",
	} {
		b.do(chromedp.Navigate(b.at("topics", topic) + "?" + query))
		b.see(shows)
	}
}
