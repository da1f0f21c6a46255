# 2:1 protocol: given nothing; add this key || 2:1 nodes: given nothing; add this key || 2:1 duration: given nothing; add this key
text: nothing else
