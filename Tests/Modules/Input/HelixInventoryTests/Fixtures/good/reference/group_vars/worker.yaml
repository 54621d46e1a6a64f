role: agent
