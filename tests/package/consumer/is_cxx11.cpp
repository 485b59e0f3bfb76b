static_assert(__cplusplus == 201103L, "the wrapper has raised the standard of its program");
