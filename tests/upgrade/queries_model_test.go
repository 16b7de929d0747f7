package upgrade

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// The functions in this file define the input of the stored queries, and compute their results without SQL. The
// samples hold the first steps of that input, so it must never change.

const (
	// customerKeys includes one customer that only the other sources mention.
	customerKeys = 9
	orderKeys    = 20
)

// firstHour is in the future, so that no retention affects the topics of an old sample.
var firstHour = time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC)

func hour(step int) time.Time { return firstHour.Add(time.Duration(step) * time.Hour) }

type order struct {
	customer string
	amount   int
}

// event is a row of the stream views or buys.
type event struct {
	step, n            int
	customer, referrer string
}

// model holds the sources after some steps.
type model struct {
	step        int
	regions     map[string]string // the table customers
	balances    map[string]int    // the table accounts
	orders      map[string]order
	views, buys []event
}

func customerID(i int) string { return fmt.Sprint("c", i%customerKeys) }

// lastChange returns the step that gave row i of a table its current value, or false if the row is deleted. The first
// two rows never change. Each other row is deleted, inserted again and updated once in each period.
func lastChange(i, step, period int) (changed int, exists bool) {
	if i < 2 || step == 0 {
		return 0, true
	}
	switch (i + step) % period {
	case 0:
		return step, false
	case 1, 2:
		return step, true
	}
	return lastChange(i, step-1, period)
}

func modelAt(step int) model {
	m := model{step: step, regions: map[string]string{}, balances: map[string]int{}, orders: map[string]order{}}
	for i := range customerKeys {
		changed, exists := lastChange(i, step, 4)
		if exists && i < customerKeys-1 {
			m.regions[customerID(i)] = []string{"north", "south", "west"}[(i+changed)%3]
		}
		changed, exists = lastChange(i, step, 5)
		if exists {
			m.balances[customerID(i)] = 100*changed + i
		}
	}
	for i := range orderKeys {
		changed, exists := lastChange(i, step, 6)
		if exists { // no two orders have the same amount, so a ranking has no ties
			m.orders[fmt.Sprint("o", i)] = order{customerID(4*i + changed), (7*i+5*changed)%13*100 + i}
		}
	}
	for at := range step + 1 {
		for i := range customerKeys {
			e := event{step: at, n: 100*at + i, customer: customerID(i), referrer: customerID((i + at) % 5)}
			m.views = append(m.views, e)
			if (i+at)%2 == 0 && i%4 != 3 {
				m.buys = append(m.buys, e)
			}
		}
	}
	return m
}

// row formats a result as the key, an equals sign, and a delimited value.
func row(key string, columns ...any) string {
	var texts []string
	for _, column := range columns {
		texts = append(texts, fmt.Sprint(column))
	}
	return key + "=" + strings.Join(texts, ",")
}

// orNull returns the value of a key, or the text of NULL.
func orNull[V any](table map[string]V, key string) any {
	value, exists := table[key]
	if !exists {
		return ""
	}
	return value
}

// viewsWithRegions joins each view with the table of its own time.
func (m model) viewsWithRegions() (rows []string) {
	for _, view := range m.views {
		rows = append(rows, row(view.customer, view.n, orNull(modelAt(view.step).regions, view.customer)))
	}
	return rows
}

func (m model) viewsWithReferrers() (rows []string) {
	for _, view := range m.views {
		region, exists := modelAt(view.step).regions[view.referrer]
		if exists {
			rows = append(rows, row(view.referrer, view.n, region))
		}
	}
	return rows
}

func (m model) customersWithAccounts() (rows []string) {
	for id, region := range m.regions {
		balance, exists := m.balances[id]
		if exists {
			rows = append(rows, row(id, region, balance))
		}
	}
	return rows
}

func (m model) customersOrAccounts() (rows []string) {
	for i := range customerKeys {
		id := customerID(i)
		region := orNull(m.regions, id)
		balance := orNull(m.balances, id)
		if region != "" || balance != "" {
			rows = append(rows, row(id, region, balance))
		}
	}
	return rows
}

func (m model) ordersWithRegions() (rows []string) {
	for id, o := range m.orders {
		region, exists := m.regions[o.customer]
		if exists {
			rows = append(rows, row(id, o.amount, region))
		}
	}
	return rows
}

func (m model) allOrdersWithRegions() (rows []string) {
	for id, o := range m.orders {
		rows = append(rows, row(id, o.amount, orNull(m.regions, o.customer)))
	}
	return rows
}

// matches returns the joined rows of a view. Its join window covers the previous and the next step.
func (m model) matches(view event) (rows []string) {
	for _, buy := range m.buys {
		if buy.customer == view.customer && max(buy.step-view.step, view.step-buy.step) <= 1 {
			rows = append(rows, row(view.customer, view.n, buy.n))
		}
	}
	return rows
}

func (m model) viewsWithBuys() (rows []string) {
	for _, view := range m.views {
		rows = append(rows, m.matches(view)...)
	}
	return rows
}

func (m model) allViewsWithBuys() []string {
	rows := m.viewsWithBuys()
	for _, view := range m.views {
		closed := view.step+2 <= m.step
		if closed && len(m.matches(view)) == 0 {
			rows = append(rows, row(view.customer, view.n, ""))
		}
	}
	return rows
}

// groupOrders returns one row for each group of orders. group returns "" to omit an order. The amounts are sorted.
func (m model) groupOrders(group func(order) string, columns func(amounts []int) []any) (rows []string) {
	groups := map[string][]int{}
	for _, o := range m.orders {
		groups[group(o)] = append(groups[group(o)], o.amount)
	}
	delete(groups, "")
	for key, amounts := range groups {
		slices.Sort(amounts)
		rows = append(rows, row(key, columns(amounts)...))
	}
	return rows
}

func byCustomer(o order) string { return o.customer }

func sum(amounts []int) (total int) {
	for _, amount := range amounts {
		total += amount
	}
	return total
}

func countAndSum(amounts []int) []any { return []any{len(amounts), sum(amounts)} }

func (m model) orderTotals() []string { return m.groupOrders(byCustomer, countAndSum) }

func (m model) regionTotals() []string {
	return m.groupOrders(func(o order) string { return m.regions[o.customer] }, countAndSum)
}

func (m model) largeOrderHalves() []string {
	large := func(o order) string {
		if o.amount < 400 {
			return ""
		}
		return o.customer
	}
	return m.groupOrders(large, func(amounts []int) []any {
		return []any{fmt.Sprintf("%.1f", float64(sum(amounts))/2)}
	})
}

func (m model) orderValues() []string {
	return m.groupOrders(byCustomer, func(amounts []int) []any {
		list := strings.ReplaceAll(strings.Trim(fmt.Sprint(amounts), "[]"), " ", "/")
		return []any{slices.Min(amounts), slices.Max(amounts), len(amounts), list}
	})
}

func (m model) largestOrders() []string {
	return m.groupOrders(byCustomer, func(amounts []int) []any { return []any{slices.Max(amounts)} })
}

// referrals returns the closed windows of two hours. A window closes with the first step after its end.
func (m model) referrals() (rows []string) {
	for start := -1; start+2 <= m.step; start++ {
		groups := map[string][]int{}
		for _, view := range m.views {
			if view.step == start || view.step == start+1 {
				groups[view.referrer] = append(groups[view.referrer], view.n)
			}
		}
		for referrer, numbers := range groups {
			rows = append(rows, row(referrer, hour(start).UnixMilli(), len(numbers), sum(numbers)))
		}
	}
	return rows
}
