"""What a pipe still holds."""
import array
import fcntl
import termios


def unread(pipe):
    """The bytes that its reader has not taken yet."""
    size = array.array("i", [0])
    fcntl.ioctl(pipe, termios.FIONREAD, size)
    return size[0]
