package regex

// Matcher is a function that selects names, such as Regexp.Match. After an error, it is unknown whether
// the name is selected.
type Matcher func(name string) (bool, error)

// All is a Matcher that selects every name.
func All(string) (bool, error) { return true, nil }

// Equal returns a Matcher that selects one name.
func Equal(want string) Matcher {
	return func(name string) (bool, error) { return name == want, nil }
}

// Any returns a Matcher for the names that at least one of the matchers selects.
func Any(matchers ...Matcher) Matcher {
	return func(name string) (bool, error) {
		for _, match := range matchers {
			if ok, err := match(name); ok || err != nil {
				return ok, err
			}
		}
		return false, nil
	}
}

// Except returns a Matcher for the names that m selects and exclude does not.
func (m Matcher) Except(exclude Matcher) Matcher {
	return func(name string) (bool, error) {
		if ok, err := m(name); !ok || err != nil {
			return false, err
		}
		excluded, err := exclude(name)
		return !excluded && err == nil, err
	}
}

// Select returns the items whose names match. It does not modify items.
func Select[T any](items []T, match Matcher, name func(T) string) ([]T, error) {
	selected := items[:0:0]
	for _, item := range items {
		ok, err := match(name(item))
		if err != nil {
			return nil, err
		}
		if ok {
			selected = append(selected, item)
		}
	}
	return selected, nil
}
