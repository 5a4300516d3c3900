required = required
at-most-items = at most { $max } items
