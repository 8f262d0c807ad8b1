package main

// growthTable compares imroute with itself: the cost of some work with that of a smaller amount.
func growthTable() table {
	return costTable("growth",
		filtersScene(), retainedScene(), stormScene(), conversationsScene(), watchersScene(),
		broadcastScene(builtIn), broadcastScene(postgreSQL), roomJobsScene(builtIn), roomJobsScene(postgreSQL),
		pushScene(builtIn), pushScene(postgreSQL), listsScene(builtIn), listsScene(postgreSQL),
	)
}
