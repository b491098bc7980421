osd ok-to-stop 0:
  status: 124
