trial: {share: 5%, for: 15m}
