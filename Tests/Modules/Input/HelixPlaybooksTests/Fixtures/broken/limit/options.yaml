limit: wroker
