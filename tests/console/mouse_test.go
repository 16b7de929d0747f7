package console

import (
	"fmt"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// clickMs is how long a person holds a mouse button, and the pause within a double click.
const clickMs = 100

// evaluate returns the value of a JavaScript expression or promise.
func evaluate[T any](b *tab, expression string) T {
	b.t.Helper()
	value, err := chromedp.Run(b.ctx, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
	if err != nil {
		b.fail(fmt.Errorf("%s: %w", expression, err))
	}
	return value
}

// click is like press, but it uses the mouse as a person does.
func (b *tab) click(text string) {
	b.t.Helper()
	b.clickAt(b.locate(text), 1)
}

// doubleClick clicks twice on the same spot, whatever the first click has put there.
func (b *tab) doubleClick(text string) {
	b.t.Helper()
	spot := b.locate(text)
	b.clickAt(spot, 1)
	b.hold()
	b.clickAt(spot, 2)
}

// locate scrolls to the element that press would click, and returns its center.
func (b *tab) locate(text string) [2]float64 {
	b.t.Helper()
	b.until("find "+text, fmt.Sprintf(`(() => {
		const within = [...document.querySelectorAll('dialog[open]')].at(-1) ?? document;
		const found = [...within.querySelectorAll('button, a, tr')]
			.find((e) => e.checkVisibility() && !e.disabled && e.textContent.trim().startsWith(%q));
		if (!found) return (%s)([...within.querySelectorAll('button')].find((e) => e.textContent.startsWith(%[1]q)));
		found.scrollIntoView({block: 'nearest'});
		const box = found.getBoundingClientRect();
		window.spot = [box.x + box.width / 2, box.y + box.height / 2];
		return found.contains(document.elementFromPoint(...window.spot));
	})()`, text, unfold))
	return evaluate[[2]float64](b, "window.spot")
}

func (b *tab) clickAt(spot [2]float64, count int64) {
	b.t.Helper()
	event := input.DispatchMouseEventParams{
		Type: "mousePressed", X: spot[0], Y: spot[1], Button: "left", ClickCount: count,
	}
	b.sendMouse(event)
	b.hold()
	event.Type = "mouseReleased"
	b.sendMouse(event)
}

func (b *tab) sendMouse(event input.DispatchMouseEventParams) {
	b.t.Helper()
	_, err := chromedp.Call(b.ctx, input.DispatchMouseEvent, event)
	if err != nil {
		b.fail(err)
	}
}

func (b *tab) hold() {
	b.t.Helper()
	evaluate[bool](b, fmt.Sprintf("new Promise((done) => setTimeout(() => done(true), %d))", clickMs))
}

func (b *tab) escape() {
	b.t.Helper()
	b.do(chromedp.KeyEvent(kb.Escape))
}

// back goes back to the Activity page, as if the user had come from there. It discards the input of a dialog.
func (b *tab) back() {
	b.t.Helper()
	b.pressBack()
	b.until("the previous page", `(document.querySelector('.discard .danger')?.click(),
		document.title.startsWith('Activity'))`)
}

func (b *tab) pressBack() {
	b.t.Helper()
	evaluate[bool](b, fmt.Sprintf(`((here) => {
		history.replaceState(null, '', %q);
		history.pushState(null, '', here);
		history.back();
		return true;
	})(location.href)`, b.at("activity")))
}
